// Parsing of the reply to CLUSTER NODES.
#include "cli/migrate/source/redis_cluster.h"

#include <gtest/gtest.h>

namespace ostraka::migrate {
namespace {

TEST(ClusterNodes, KeepsTheMastersThatHaveSlots) {
  const auto masters = parse_cluster_nodes(
      "c ::1:7002@17002,host-c,shard-id=1 master,fail - 0 0 3 disconnected 9 11-16383\n"
      "r 10.0.0.4:7003@17003 slave a 0 0 1 connected\n"
      "e 10.0.0.5:7004@17004 master - 0 0 0 connected\n"
      "a :7000@17000 myself,master - 0 0 1 connected 0-8 10 [10->-c]\n");
  ASSERT_TRUE(masters.has_value());
  ASSERT_EQ(masters->size(), 2U);
  const ClusterMaster& a = masters->front();
  EXPECT_TRUE(a.is_asked_node && a.is_migrating && !a.has_failed);
  EXPECT_EQ(a.slots, (decltype(a.slots){{0, 8}, {10, 10}}));
  const ClusterMaster& c = masters->back();
  EXPECT_TRUE(!c.is_asked_node && !c.is_migrating && c.has_failed);
  EXPECT_EQ(c.address, "[::1]:7002");
  EXPECT_EQ(c.hostname, "host-c");
}

TEST(ClusterNodes, RefusesWhatItDoesNotUnderstand) {
  for (const char* const reply :
       {"a b c", "a h@1 master - 0 0 1 connected 0", "a h:1@2 master - 0 0 1 connected 9-3",
        "a h:1@2 master - 0 0 1 connected 0-16384"}) {
    EXPECT_FALSE(parse_cluster_nodes(reply).has_value()) << reply;
  }
}

}  // namespace
}  // namespace ostraka::migrate
