// Tests the Redis Cluster listeners of whole nodes, and the addresses that they announce.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;

class ClusterAddresses : public RedisWorldTest {
 protected:
  void SetUp() override {}

  // Client i is connected to the cluster address of node i.
  void begin(const std::string& keyspace) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.redis_cluster = {{keyspace, machines_[i]->name + ":9"}};
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
    for (std::size_t i = 0; i < 3; ++i) {
      connect(i, ":9");
    }
  }
  void wait(Duration span) { scheduler_.run_until(scheduler_.now() + span); }

  // Subscribes on every node, as cluster clients do, and lets 30 keys of the database expire.
  void expect_each_expiry_once(const std::string& database) {
    const std::size_t writer = connect(0);
    ASSERT_THAT(pipeline(writer, {"CONFIG SET notify-keyspace-events Ex", "SELECT " + database}),
                Each("OK"));
    for (std::size_t i = 0; i < 3; ++i) {
      ASSERT_THAT(pipeline(i, {"SUBSCRIBE __keyevent@0__:expired", "PSUBSCRIBE __keyevent@*"}),
                  Each(HasSubstr("subscribe")));
    }
    const std::size_t ordinary = connect(1);
    say(ordinary, "SUBSCRIBE __keyevent@" + database + "__:expired");
    for (int i = 0; i < 30; ++i) {
      ASSERT_EQ(say(writer, "SET key" + std::to_string(i) + " v PX 100"), "OK");
    }
    wait(Duration::seconds(2));
    const auto count = [this](std::size_t client, const std::string& start) {
      return std::ranges::count_if(clients_[client].answers(), [&](const std::string& each) {
        return each.starts_with(start);
      });
    };
    for (const std::string start : {"message __keyevent@0__:expired", "pmessage"}) {
      EXPECT_EQ(count(0, start) + count(1, start) + count(2, start), 30) << start;
    }
    EXPECT_EQ(count(ordinary, "message"), 30);
  }
};

TEST_F(ClusterAddresses, EachEventOfAKeyspaceComesOnceAsDatabaseZero) {
  begin("sessions");
  create(kSessions);
  wait(Duration::seconds(3));
  expect_each_expiry_once("18");
}

TEST_F(ClusterAddresses, EachEventOfAShardedDatabaseZeroComesOnce) {
  begin("db0");
  wait(Duration::seconds(1));
  ASSERT_THAT(post(0, "keyspace/alter", R"({"name":"0","partition":"slots"})"), HasSubstr(" 200 "));
  wait(Duration::seconds(8));
  expect_each_expiry_once("0");
}

TEST_F(ClusterAddresses, AChangeStreamNeedsThePermissionForItsOwnKeyspace) {
  begin("sessions");
  create(kSessions);
  ASSERT_EQ(say(connect(0), "ACL SETUSER app on >p ~* +@all keyspace=sessions"), "OK");
  for (const std::string name : {"0", "sessions"}) {
    ASSERT_THAT(post(0, "keyspace/alter", R"({"changes_ms":60000,"name":")" + name + R"("})"),
                HasSubstr(" 200 "));
  }
  wait(Duration::seconds(3));
  ASSERT_EQ(say(0, "AUTH app p"), "OK");
  const auto read = [this](const std::string& name) {
    return pipeline(0, {"ASKING", "XRANGE ostraka:changes:" + name + " - +"}).back();
  };
  EXPECT_THAT(read("0"), HasSubstr("NOPERM"));
  EXPECT_EQ(read("sessions"), "");
}

TEST_F(ClusterAddresses, ADeadNodeIsShownAsFailedAndARemovedOneNotAtAll) {
  begin("sessions");
  create(kSessions);
  wait(Duration::seconds(6));
  EXPECT_THAT(say(0, "CLUSTER NODES"), Not(HasSubstr("fail")));
  EXPECT_THAT(say(0, "CLUSTER MYSHARDID"), ::testing::MatchesRegex("[0-9a-f]{40}"));
  clients_[2].close();
  machines_[2]->crash();
  wait(Duration::seconds(3));
  EXPECT_THAT(say(0, "CLUSTER NODES"), HasSubstr("n3:9@0 master,fail - 0 0 0 disconnected\n"));
  EXPECT_THAT(say(0, "CLUSTER NODES"), HasSubstr("n2:9@0 master - 0 0 0 connected"));
  EXPECT_THAT(say(0, "CLUSTER SHARDS"),
              HasSubstr("endpoint n3 role master replication-offset 0 health fail"));
  ASSERT_THAT(post(0, "member/remove", R"({"name":"n3"})"), HasSubstr(" 200 "));
  wait(Duration::seconds(3));
  EXPECT_THAT(say(0, "CLUSTER NODES"), Not(HasSubstr("n3:9")));
}

TEST_F(ClusterAddresses, EveryNodeAnnouncesTheAdvertisedAddress) {
  begin("sessions");
  create(kSessions);
  clients_[2].close();
  machines_[2]->crash();
  Options options = member();
  options.redis_cluster = {{"sessions", "n3:9"}};
  options.advertise_redis_cluster = {{"sessions", "gateway:16380"}};
  start(2, std::move(options));
  wait(Duration::seconds(8));
  EXPECT_THAT(say(0, "CLUSTER NODES"), HasSubstr(" gateway:16380@0 "));
  EXPECT_THAT(say(connect(2, ":9"), "CLUSTER NODES"), HasSubstr(" gateway:16380@0 myself"));
}

// The simulated network cannot listen on a wildcard, so these nodes are given one to announce.
TEST_F(ClusterAddresses, AWildcardIsNeverAnnouncedToClients) {
  Options alone;
  alone.redis_cluster = {{"sessions", "n1:9"}};
  alone.advertise_redis_cluster = {{"sessions", "0.0.0.0:9"}};
  start(0, std::move(alone));
  EXPECT_THAT(say(connect(0, ":9"), "CLUSTER NODES"), HasSubstr(" :9@0 myself"));
}

TEST_F(ClusterAddresses, NoOtherHostJoinsWhileAMemberIsKnownByAWildcard) {
  Options alone;
  alone.advertise = "0.0.0.0:7";
  start(0, std::move(alone));
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  NodeTest::add("k", 7);
  start(1, joining("n1:7"));
  ASSERT_TRUE(run_until([this] { return machines_[1]->fatal.has_value(); }, Duration::seconds(5)));
  EXPECT_THAT(machines_[1]->fatal->context, HasSubstr("restart 'n1' with --advertise"));

  machines_[0]->crash();
  Options routable;
  routable.advertise = "n1:7";
  start(0, std::move(routable));
  ASSERT_TRUE(run_until([this] { return address_of(0, 0) == "n1:7"; }));
  machines_[1]->crash();
  start(1, joining("n1:7"));
  ASSERT_TRUE(run_until([this] { return machines_[1]->ready; }));
  EXPECT_EQ(value_of(1, "k"), 7);
}

}  // namespace
}  // namespace ostraka::node::testing
