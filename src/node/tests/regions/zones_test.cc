// Tests placement by zone, witnesses and reads in the client's zone.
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

class Zones : public RegionsTest {
 protected:
  [[nodiscard]] bool settles_as(const std::string& voters, const std::string& learners) {
    return run_until(
        [&] {
          return std::ranges::all_of(directory().shards, [&](const model::ShardRecord& shard) {
            return zones_of(shard.id) == voters && zones_of(shard.id, /*voters=*/false) == learners;
          });
        },
        Duration::seconds(90));
  }
  std::string first_shard() { return std::to_string(directory().shards.front().id.value()); }
};

TEST_F(Zones, CountsAndReadReplicasHoldThroughSplitMergeDrainAndAlter) {
  begin("aabcc", 10);
  use_keyspace(R"("partition":"range","zone_replicas":{"a":2,"b":1},"read_replicas":{"c":1})");
  ASSERT_EQ(say(0, "MSET a 1 z 2"), "OK");
  ASSERT_TRUE(settles_as("aab", "c")) << post(0, "keyspace/show", R"({"name":"k"})");

  order("shard/split", R"({"shard":)" + first_shard() + R"(,"at":"m"})");
  ASSERT_TRUE(run_until([this] { return directory().shards.size() == 2; }));
  ASSERT_TRUE(settles_as("aab", "c"));
  order("shard/merge", R"({"shard":)" + first_shard() + "}");
  ASSERT_TRUE(run_until([this] { return directory().shards.size() == 1; }, Duration::seconds(90)));
  ASSERT_TRUE(settles_as("aab", "c"));

  const std::size_t holder = pieces(3).empty() ? 4 : 3;
  order("node/change", R"({"draining":true,"name":")" + machines_[holder]->name + "\"}");
  ASSERT_TRUE(run_until([&] { return pieces(holder).empty(); }, Duration::seconds(90)));
  ASSERT_TRUE(settles_as("aab", "c"));

  order("keyspace/alter", R"({"name":"k","read_replicas":{},"zone_replicas":{"a":1,"b":1,"c":1}})");
  EXPECT_TRUE(settles_as("abc", ""));
  EXPECT_EQ(say(holder, "MGET a z"), "1 2");
}

TEST_F(Zones, StaleAndSessionReadsStayInTheClientsZone) {
  begin("aabcc", 100);
  use_keyspace(R"("shards":1,"zone_replicas":{"a":2,"b":1},"read_replicas":{"c":1})");
  ASSERT_TRUE(settles_as("aab", "c"));
  wait(Duration::seconds(3));
  for (const std::size_t client : {std::size_t{3}, std::size_t{4}}) {  // one has no replica
    ASSERT_EQ(say(client, "READONLY 2000"), "OK");
    say(client, "GET k");
    for (int i = 0; i < 30; ++i) {
      EXPECT_EQ(round_trips_of(client, {"GET k"}), 0) << "client " << client << ", read " << i;
      wait(Duration::milliseconds(200));
    }
    const std::string value = "v" + std::to_string(client);
    ASSERT_THAT(pipeline(client, {"OSTRAKA.SESSION BY TOKEN", "SET k " + value}), Each("OK"));
    EXPECT_EQ(say(client, "GET k"), value);
    EXPECT_EQ(round_trips_of(client, {"GET k"}), 0) << "session of client " << client;
  }
}

TEST_F(Zones, AReadReplicaNeitherDelaysWritesNorLeads) {
  begin("aabc", 100);
  use_keyspace(R"("shards":1,"zone_replicas":{"a":1},"read_replicas":{"c":1},)"
               R"("prefer_leader":"zone=c")");
  ASSERT_TRUE(settles_as("a", "c"));
  EXPECT_FALSE(run_until([this] { return all_are_led_from('c'); }, Duration::seconds(5)));
  const std::size_t leading = leader_of(directory().shards.front().id).first;
  EXPECT_EQ(round_trips_of(leading, {"SET k 2"}), 0);
}

TEST_F(Zones, TheTailOfAChainServesEveryReadLocally) {
  begin("abc", 200);
  use_keyspace(R"("replication":"chain","shards":1)");
  wait(Duration::seconds(15));  // leases begin when the nodes have compared their clocks
  const std::size_t tail = directory().shards.front().primary_config->tail().value() - 1;
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ(round_trips_of(tail, {"GET k"}), 0) << "read " << i;
    wait(Duration::milliseconds(35));
  }
}

TEST_F(Zones, LeadersOfKeyspacesAndOfTheMetaShardFollowThePreference) {
  begin("abc", 40);
  use_keyspace(R"("shards":4,"prefer_leader":"zone=c")");
  for (const char zone : {'b', 'c', 'a'}) {
    order("cluster/set", std::string(R"({"prefer_leader":"zone=)") + zone + "\"}");
    EXPECT_TRUE(run_until([&] { return leader() == zones_.find(zone); })) << zone;
  }
  EXPECT_TRUE(run_until([this] { return all_are_led_from('c'); }));
  EXPECT_THAT(post(0, "cluster/set", R"({"prefer_leader":"zone=x"})"),
              HasSubstr("no node has the label zone=x"));
}

TEST_F(Zones, OneBrokenLinkDoesNotMakeANodeDead) {
  begin("abcde", 2);
  use_keyspace(R"("shards":5)");
  wait(Duration::seconds(20));
  const std::size_t controller = leader().value();
  const std::size_t far = controller == 4 ? 3 : 4;
  const auto held = pieces(far);
  ASSERT_FALSE(held.empty());
  fabric_.partition(machines_[controller]->name, machines_[far]->name);
  for (int i = 0; i < 8; ++i) {
    wait(Duration::seconds(5));
    ASSERT_EQ(pieces(far), held) << ask(controller, "GET", "nodes");
  }
  EXPECT_THAT(ask(controller, "GET", "nodes"), HasSubstr("check the link"));

  isolate(far);
  EXPECT_TRUE(run_until([&] {
    return !ask(controller, "GET", "shards").contains('"' + machines_[far]->name + '"');
  }));
}

class Witness : public Zones, public ::testing::WithParamInterface<char> {};

TEST_P(Witness, TwoDataCentresSurviveTheLossOfEither) {
  begin("abwab", 20);
  const std::string fields =
      R"("replication":"primary-backup","mode":"availability","zone_replicas":{"a":2,"b":2})";
  order("keyspace/alter", R"({"name":"0","partition":"slots","shards":2,)" + fields + "}");
  ASSERT_TRUE(run_until([this] {
    const auto& keyspaces = directory().keyspaces;
    return !keyspaces.empty() && keyspaces[0].phase == model::MigrationPhase::serving &&
           keyspaces[0].progress.empty();
  }));
  ASSERT_TRUE(
      run_until([this] { return zones_of(model::kMetaShard) == "abw"; }, Duration::seconds(120)))
      << zones_of(model::kMetaShard);
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 50, " kept")), Each("OK"));
  EXPECT_THAT(ask(0, "GET", "nodes"), HasSubstr("to the unsharded databases (1, 2, 3, "));
  EXPECT_TRUE(pieces(2).empty());

  for (std::size_t i = 0; i < zones_.size(); ++i) {
    if (zones_[i] == GetParam()) {
      machines_[i]->network->vanish();
      lose_power(i);
    }
  }
  const std::size_t client = first_running();
  const base::Instant began = scheduler_.now();
  ASSERT_TRUE(run_until([&] {
    return std::ranges::count(pipeline(client, numbered("SET", 50, 60, " new")), "OK") == 10;
  }));
  EXPECT_LT(scheduler_.now() - began, Duration::seconds(20));
  EXPECT_THAT(pipeline(client, numbered("GET", 0, 50)), Each("kept"));
  wait(Duration::seconds(30));  // the lost nodes are declared dead
  EXPECT_TRUE(pieces(2).empty());
  EXPECT_EQ(say(client, "DBSIZE"), "60");
}

INSTANTIATE_TEST_SUITE_P(LostZone, Witness, ::testing::Values('a', 'b'),
                         [](const auto& lost) { return std::string(1, lost.param); });

}  // namespace
}  // namespace ostraka::node::testing
