// The small parsers and formatters of the command line.
#include "cli/internal/connection/endpoint_list.h"
#include "cli/internal/import/redis_cluster.h"
#include "cli/internal/printable.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::cli {
namespace {

std::string endpoint_error(std::string_view list) {
  const auto parsed = parse_endpoints(list, PortKind::http, "--endpoint");
  return parsed.has_value() ? "" : parsed.error().context;
}

TEST(Endpoints, UrlsOfTheOtherKindAreSkipped) {
  const auto parsed =
      parse_endpoints("a:1, http://b:2,rediss://app:p%2Cw@[::1]:3/", PortKind::redis, "--endpoint");
  ASSERT_TRUE(parsed.has_value());
  ASSERT_EQ(parsed->size(), 2U);
  EXPECT_EQ(parsed->front().address, "a:1");
  EXPECT_EQ(parsed->front().uses_tls, std::nullopt);
  EXPECT_EQ(parsed->back().address, "[::1]:3");
  EXPECT_EQ(parsed->back().uses_tls, true);
  EXPECT_EQ(parsed->back().user, "app");
  EXPECT_EQ(parsed->back().password, "p,w");
}

TEST(Endpoints, ErrorsNameTheValueButNoPassword) {
  for (const char* const list : {"", "a", "a:1,", "a:x", "ftp://a:1", "http://a:1/status"}) {
    EXPECT_TRUE(endpoint_error(list).contains("'" + std::string(list) + "' is no HOST:PORT"))
        << list;
  }
  EXPECT_TRUE(endpoint_error("redis://a:1").contains("names only Redis ports"));
  for (const char* const list : {"redis://:secret@a:1", "http://:secret,x@a:1", "u:secret@a:1"}) {
    EXPECT_TRUE(endpoint_error(list).starts_with("--endpoint '...@a:1'")) << list;
  }
}

TEST(Printable, EscapesOnlyWhatIsNotText) {
  EXPECT_EQ(printable("a\\b \"ü€😀\""), "a\\b \"ü€😀\"");
  EXPECT_EQ(printable("\n\t\x1b[2J\x7f"), "\\n\\t\\x1b[2J\\x7f");
  EXPECT_EQ(printable("\xc2\x9b \x9b \xe2\x82"), "\\xc2\\x9b \\x9b \\xe2\\x82");
}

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
}  // namespace ostraka::cli
