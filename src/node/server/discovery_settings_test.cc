// Tests the names and addresses that a node derives from --discover.
#include "node/server/flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::server {
namespace {

using ::testing::HasSubstr;

constexpr const char* kPods = "db-0.peers.ns:7379,db-1.peers.ns:7379,db-2.peers.ns:7379";

// "PEER ADVERTISE", or the error.
std::string addresses_of(Flags flags) {
  flags.insecure = true;
  const base::Result<Settings> settings = resolve_flags(flags);
  return settings.has_value() ? settings->peer + " " + settings->advertise
                              : settings.error().context;
}

TEST(DiscoverySettings, NodesWithTheSameFlagsDeriveTheirOwnAddress) {
  EXPECT_EQ(addresses_of({.name = "db-1", .peer = "0.0.0.0:7379", .discover = kPods}),
            "0.0.0.0:7379 db-1.peers.ns:7379");
  EXPECT_EQ(addresses_of({.name = "db-7", .peer = "0.0.0.0:7379", .discover = kPods}),
            "0.0.0.0:7379 db-7.peers.ns:7379");
  EXPECT_EQ(addresses_of({.name = "c", .discover = "a:7,b:7"}), "c:7 c:7");
  EXPECT_EQ(addresses_of({.name = "b", .discover = "a=10.0.0.1:7,b=[::1]:8"}), "[::1]:8 [::1]:8");
  EXPECT_EQ(addresses_of({.name = "c", .peer = "10.0.0.3:7", .discover = "a=10.0.0.1:7"}),
            "10.0.0.3:7 10.0.0.3:7");
}

TEST(DiscoverySettings, TheFileSetsTheListAndItsOrderIsKept) {
  const base::Result<Flags> file = parse_config("discover = 'b:7,a:7'\ninsecure = true", "file");
  ASSERT_TRUE(file.has_value());
  const base::Result<Settings> settings = resolve_flags(merge({.name = "a"}, *file));
  ASSERT_TRUE(settings.has_value());
  ASSERT_EQ(settings->discover.size(), 2U);
  EXPECT_EQ(settings->discover.front().name, "b");
}

TEST(DiscoverySettings, ContradictionsAndBadListsAreRefused) {
  std::string many;
  for (int i = 0; i <= 256; ++i) {
    many += "n" + std::to_string(i) + ":7,";
  }
  for (const auto& [list, text] : {std::pair<std::string, const char*>{"", "names no node"},
                                   {"a", "expected [NAME=]HOST:PORT"},
                                   {"a:7,,b:7", "expected [NAME=]HOST:PORT"},
                                   {"a=0.0.0.0:7", "expected [NAME=]HOST:PORT"},
                                   {"10.0.0.1:7", "needs the node's name"},
                                   {"[::1]:7", "needs the node's name"},
                                   {"=a:7", "a name has"},
                                   {"a.x:7,a.y:7", "same name or address"},
                                   {"a=h:7,b=h:7", "same name or address"},
                                   {many, "at most 256"},
                                   {"b.x:7,c.y:7", "does not list 'a'"}}) {
    EXPECT_THAT(addresses_of({.name = "a", .discover = list}), HasSubstr(text)) << list;
  }
  EXPECT_THAT(addresses_of({.name = "a", .join = "b:7", .discover = "a:7"}), HasSubstr("only one"));
  EXPECT_THAT(addresses_of({.name = "a", .advertise = "b:7", .discover = "a:7"}),
              HasSubstr("contradicts"));
  EXPECT_THAT(addresses_of({.name = "a", .advertise = "b:7", .discover = "b:7"}),
              HasSubstr("this node is named 'a'"));
}

}  // namespace
}  // namespace ostraka::server
