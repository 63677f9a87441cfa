// Admin requests whose reply is lost between two nodes.
#include "node/tests/fixtures/two_clusters_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using LostAdminReplyTest = TwoClustersTest;

TEST_F(LostAdminReplyTest, ALateReplyDoesNotAnswerARequestOfTheNextProcess) {
  start_cluster("a", 3);
  const std::string leader = leader_of("a");
  const std::string gateway = leader == "a1" ? "a2" : "a1";
  // Each request waits at the leader for a host that is silent.
  fabric_.partition(leader, "first");
  fabric_.partition(leader, "second");
  send_http(gateway, "POST", "/admin/standby/follow", R"({"of":["first:6"]})");
  run_for(Duration::milliseconds(100));
  restart(gateway);
  ASSERT_EQ(say(gateway, "SET k v"), "OK");
  EXPECT_THAT(post(gateway, "standby/follow", R"({"of":["second:6"]})"),
              ::testing::HasSubstr("second:6"));
}

}  // namespace
}  // namespace ostraka::node::testing
