// Tests the cluster's lease and election timeout, and clusters with long round trips.
#include "node/tests/fixtures/regions_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;

class ClusterTimeouts : public RegionsTest {
 protected:
  // The time from the crash of the meta shard's leader until another node has written.
  Duration failover_time() {
    const std::size_t old = leader().value();
    const base::Instant began = scheduler_.now();
    clients_[old].close();
    machines_[old]->network->vanish();
    machines_[old]->crash();
    EXPECT_TRUE(run_until([&] { return say((old + 1) % 3, "SET after 1") == "OK"; },
                          Duration::seconds(90)));
    return scheduler_.now() - began;
  }
};

TEST_F(ClusterTimeouts, AClusterWithRoundTripsOf300MsKeepsItsLeadersAndSurvivesACrash) {
  begin("abc", 300);
  use_keyspace(R"("shards":3)");
  ASSERT_TRUE(run_until([this] { return leader().has_value(); })) << "with a valid lease";
  const std::size_t first = leader().value();
  const model::Term term = replica(first)->protocol().status().term;
  for (int i = 1; i <= 20; ++i) {
    ASSERT_EQ(say(static_cast<std::size_t>(i) % 3, "INCR n"), std::to_string(i));
  }
  EXPECT_EQ(say(1, "MSET a 1 b 2 c 3"), "OK");
  EXPECT_EQ(replica(first)->protocol().status().term, term);
  EXPECT_LT(failover_time(), Duration::seconds(12));
  EXPECT_TRUE(run_until([&] { return say((first + 1) % 3, "MGET n a c") == "20 1 3"; }));
}

TEST_F(ClusterTimeouts, ChangeUnderLoadWithoutAFailedCommand) {
  begin("abc", 2);
  use_keyspace(R"("shards":3)");
  int count = 0;
  for (const char* lease : {"10000", "250", "3000", "1000"}) {
    order("cluster/set", std::string(R"({"lease_ms":)") + lease + "}");
    for (int i = 0; i < 30; ++i) {
      ++count;
      ASSERT_EQ(say(static_cast<std::size_t>(i) % 3, "INCR n"), std::to_string(count)) << lease;
      ASSERT_EQ(say(static_cast<std::size_t>(i + 1) % 3, "GET n"), std::to_string(count)) << lease;
      wait(Duration::milliseconds(50));
    }
  }
  EXPECT_THAT(ask(2, "GET", "cluster"), HasSubstr(R"("lease_ms":1000,"election_timeout_ms":1500)"));
}

// Otherwise the restarted nodes would elect a leader while the old one still reads under its lease.
TEST_F(ClusterTimeouts, RestartedVotersKeepTheirPromiseToAnIsolatedLeader) {
  begin("abc", 2);
  order("cluster/set", R"({"lease_ms":8000})");
  wait(Duration::seconds(15));
  const std::size_t old = leader().value();
  ASSERT_EQ(say(old, "SET k old"), "OK");
  isolate(old);
  for (const std::size_t other : {(old + 1) % 3, (old + 2) % 3}) {
    lose_power(other);
    start(other, options_of(other));
  }
  const base::Instant began = scheduler_.now();
  const auto has_successor = [&] {
    return replica((old + 1) % 3)->leads() || replica((old + 2) % 3)->leads();
  };
  ASSERT_TRUE(run_until([&] { return has_successor() || !replica(old)->status().lease_valid; }));
  EXPECT_FALSE(has_successor());
  EXPECT_GT(scheduler_.now() - began, Duration::seconds(3)) << "the long lease was in force";
  EXPECT_TRUE(run_until(has_successor, Duration::seconds(60)));
}

// A node that cannot read its file must assume that it has promised the longest lease.
TEST_F(ClusterTimeouts, VotersWithADamagedFileKeepTheirPromiseAndWriteItAgain) {
  begin("abc", 2);
  order("cluster/set", R"({"lease_ms":8000})");
  wait(Duration::seconds(15));
  const std::size_t old = leader().value();
  const auto file_of = [this](std::size_t node) {
    return port::read_whole_file(*machines_[node]->files, "timeouts", 64).value();
  };
  const std::string intact = file_of(old);
  std::string flipped = intact;
  flipped[9] ^= 1;
  isolate(old);
  const std::size_t first = (old + 1) % 3;
  const std::size_t second = (old + 2) % 3;
  for (const std::size_t other : {first, second}) {
    const std::string damaged = other == first ? flipped : intact.substr(0, 10);
    ASSERT_TRUE(port::replace_file(*machines_[other]->files, "timeouts", damaged).has_value());
    lose_power(other);
    start(other, options_of(other));
  }
  const auto has_successor = [&] { return replica(first)->leads() || replica(second)->leads(); };
  ASSERT_TRUE(run_until([&] { return has_successor() || !replica(old)->status().lease_valid; }));
  EXPECT_FALSE(has_successor());
  EXPECT_TRUE(run_until(has_successor, Duration::seconds(60)));
  EXPECT_TRUE(run_until([&] { return file_of(first) == intact && file_of(second) == intact; },
                        Duration::seconds(60)));
}

TEST_F(ClusterTimeouts, InvalidSettingsAreRefusedByName) {
  begin("abc", 2);
  EXPECT_THAT(post(0, "cluster/set", R"({"lease_ms":10001})"), HasSubstr("'lease_ms'"));
  EXPECT_THAT(post(0, "cluster/set", R"({"lease_ms":900,"election_timeout_ms":1000})"),
              HasSubstr("'election_timeout_ms'"));
  EXPECT_THAT(post(0, "cluster/set", R"({"round_trip_ms":301})"), HasSubstr("'round_trip_ms'"));
  EXPECT_THAT(post(0, "cluster/set", R"({"lease":1})"), HasSubstr("not a cluster setting"));
  EXPECT_THAT(ask(0, "GET", "cluster"), HasSubstr(R"("lease_ms":250,)"));
}

TEST_F(ClusterTimeouts, LeaderlessKeysAreCountedListedAndDrainedAtADistance) {
  begin("abcde", 300);
  use_keyspace(R"("replication":"leaderless")", 23);
  keyspace_ = machines_[0]->node->router()->database(kCarts).value().keyspace;
  for (int from = 1; from < 3000; from += 100) {
    ASSERT_THAT(pipeline(0, numbered("SET", from, std::min(from + 100, 3000), " v")), Each("OK"));
  }
  wait(Duration::seconds(2));
  base::Instant began = scheduler_.now();
  EXPECT_EQ(say(1, "DBSIZE"), "3000");
  EXPECT_LT(scheduler_.now() - began, Duration::seconds(2));
  EXPECT_EQ(std::ranges::count(say(2, "KEYS key*"), ' '), 2998);

  order("node/change", R"({"draining":true,"name":"n5"})");
  began = scheduler_.now();
  ASSERT_TRUE(run_until(
      [this] {
        wait(Duration::milliseconds(200));
        return partitions_held(4) == 0;
      },
      Duration::seconds(120)));
  EXPECT_LT(scheduler_.now() - began, Duration::seconds(30));
  EXPECT_EQ(say(1, "DBSIZE"), "3000");
}

}  // namespace
}  // namespace ostraka::node::testing
