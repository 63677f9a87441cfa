// Tests log-only replicas in a third zone, beside the full replicas of two data centres.
#include "base/prng.h"
#include "node/tests/fixtures/regions_world_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kGapWarning = "a further site failure would stop it";

class LogZones : public RegionsTest {
 protected:
  // The zones of the voters, in upper case for those without data.
  std::string layout_of(model::ShardId shard) {
    std::string layout;
    if (const replica::Replica* const leading = leader_of(shard).second) {
      for (const model::Member& voter : leading->protocol().configuration().voters) {
        const std::size_t i = voter.id.value() - 1;
        const replica::Replica* const own = runs(i) ? store_of(i).find(shard) : nullptr;
        const char zone = own != nullptr && own->is_log_only() ? upper(zones_[i]) : zones_[i];
        layout += own == nullptr || own->is_log_only() != voter.is_log_only ? '?' : zone;
      }
    }
    std::ranges::sort(layout);
    return layout;
  }

  [[nodiscard]] bool settles_as(const std::string& layout, std::size_t shards = 1) {
    return run_until(
        [&] {
          return directory().shards.size() == shards &&
                 std::ranges::all_of(directory().shards, [&](const model::ShardRecord& shard) {
                   return layout_of(shard.id) == layout;
                 });
        },
        Duration::seconds(90));
  }

  void begin_two_sites() {
    begin("abw", 10);
    use_keyspace(R"("shards":1,"zone_replicas":{"a":1,"b":1},"log_replicas":{"w":1},)"
                 R"("prefer_leader":"zone=a")");
    ASSERT_TRUE(settles_as("Wab"));
    ASSERT_TRUE(run_until([this] { return all_are_led_from('a'); }));
  }

  // Asks for a layout, in the form of layout_of().
  void alter_to(const std::string& layout) {
    nlohmann::json request = {{"name", "k"}, {"log_replicas", nlohmann::json::object()}};
    for (const char zone : {'a', 'b', 'c', 'w'}) {
      for (const auto& [field, letter] :
           {std::pair("zone_replicas", zone), std::pair("log_replicas", upper(zone))}) {
        if (const auto count = std::ranges::count(layout, letter); count > 0) {
          request[field][std::string(1, zone)] = count;
        }
      }
    }
    order("keyspace/alter", request.dump());
  }

  void set_draining(std::size_t index, bool drains) {
    order("node/change",
          fmt::format(R"({{"name":"{}","draining":{}}})", machines_[index]->name, drains));
  }

  void restart(std::size_t index, Options options) {
    machines_[index]->crash();
    start(index, std::move(options));
  }

  // The witness keeps no more log than it must, and has room for `bytes` of it.
  void shrink_witness_log(std::uint64_t bytes) {
    Options options = options_of(2);
    options.store.log_keep_entries = 0;
    options.store.log_history_bytes = 0;
    options.store.log_keep_bytes = bytes;
    options.store.checkpoint_age = Duration::seconds(1);
    restart(2, std::move(options));
    wait(Duration::seconds(5));
  }

  void count_to(int first, int last) {
    ASSERT_TRUE(run_until([this] { return say(0, "SET other 1") == "OK"; }));
    for (int i = first; i <= last; ++i) {
      ASSERT_EQ(say(0, "INCR n"), std::to_string(i));
    }
    wait(Duration::seconds(5));
  }

  store::Store& store_of(std::size_t index) { return *machines_[index]->node->store(); }
  model::ShardId shard() { return directory().shards.front().id; }
  std::string shard_text() { return std::to_string(shard().value()); }
  protocol::ProtocolStatus log_on(std::size_t index) {
    return store_of(index).find(shard())->protocol().status();
  }
  std::string show() { return post(first_running(), "keyspace/show", R"({"name":"k"})"); }
  static char upper(char zone) { return static_cast<char>(zone - 'a' + 'A'); }
};

TEST_F(LogZones, TheLogOnlyReplicaSuppliesWhatTheSurvivorLacks) {
  begin_two_sites();
  shrink_witness_log(1 << 20);
  count_to(1, 5);
  EXPECT_EQ(log_on(2).first_index.prev(), log_on(2).last_index) << "both sites have everything";
  machines_[1]->crash();
  count_to(6, 50);
  EXPECT_THAT(show(), Not(HasSubstr(kGapWarning)));
  machines_[0]->crash();
  start(1, options_of(1));
  const base::Instant lost = scheduler_.now();
  ASSERT_TRUE(run_until([this] { return all_are_led_from('b'); }));
  EXPECT_LT(scheduler_.now() - lost, Duration::seconds(5));
  const std::size_t client = connect(2);
  ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  EXPECT_EQ(say(client, "INCR n"), "51");
  ASSERT_EQ(say(client, "READONLY"), "OK");
  EXPECT_EQ(say(client, "GET n"), "51") << "the witness forwards even stale reads";
}

TEST_F(LogZones, AFullLogKeepsItsVoteAndCausesAWarning) {
  begin_two_sites();
  shrink_witness_log(100);
  machines_[1]->crash();
  count_to(1, 50);
  EXPECT_EQ(log_on(2).first_index.prev(), log_on(2).last_index);
  EXPECT_THAT(show(), HasSubstr(kGapWarning));

  machines_[0]->crash();
  start(1, options_of(1));
  EXPECT_FALSE(run_until([this] { return all_are_led_from('b'); }, Duration::seconds(20)));
  start(0, options_of(0));
  ASSERT_TRUE(settles_as("Wab"));
  const std::size_t client = connect(1);
  ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  EXPECT_TRUE(run_until([&] { return say(client, "GET n") == "50"; }));
  EXPECT_TRUE(run_until([this] { return !show().contains(kGapWarning); }));
}

TEST_F(LogZones, ALogOnlyLeaderHandsOverWhileTheOtherVotersNeedASnapshot) {
  begin("abwab", 2);
  use_keyspace(R"("shards":1,"zone_replicas":{"a":2,"b":2},"log_replicas":{"w":1})");
  ASSERT_TRUE(settles_as("Waabb"));
  shrink_witness_log(100);
  machines_[3]->crash();
  machines_[4]->crash();
  count_to(1, 50);
  machines_[0]->crash();
  machines_[1]->crash();
  start(3, options_of(3));
  start(4, options_of(4));
  const model::ShardId id = shard();
  ASSERT_TRUE(run_until([&] { return leader_of(id).first == 2; }));
  ASSERT_GT(log_on(2).first_index.prev(), log_on(3).last_index);
  ASSERT_GT(log_on(2).first_index.prev(), log_on(4).last_index);

  start(1, options_of(1));
  ASSERT_TRUE(run_until([&] { return leader_of(id).first == 1; }));
  const std::size_t client = connect(1);
  ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  EXPECT_TRUE(run_until([&] { return say(client, "GET n") == "50"; }));
}

TEST_F(LogZones, AnUnsafeRecoveryTakesTheWritesThatOnlyTheLogHas) {
  begin("abwab", 2);
  use_keyspace(R"("shards":1,"zone_replicas":{"a":2,"b":2},"log_replicas":{"w":1})");
  ASSERT_TRUE(settles_as("Waabb"));
  shrink_witness_log(1 << 20);
  count_to(1, 5);
  machines_[1]->crash();
  machines_[4]->crash();
  count_to(6, 20);
  machines_[0]->crash();
  machines_[3]->crash();
  start(1, options_of(1));
  wait(Duration::seconds(10));
  const model::ShardId lost = shard();
  order("shard/recover", R"({"recover":true,"force":true})");
  ASSERT_TRUE(run_until([&] { return shard() != lost; }));
  const std::size_t client = connect(1);
  ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  EXPECT_TRUE(run_until([&] { return say(client, "GET n") == "20"; })) << say(client, "GET n");
}

TEST_F(LogZones, AnUnsafeRecoveryEndsTheWaitForDiscardedEntries) {
  begin_two_sites();
  shrink_witness_log(100);
  count_to(1, 5);
  machines_[1]->crash();
  count_to(6, 20);
  machines_[0]->crash();
  start(1, options_of(1));
  wait(Duration::seconds(10));
  const model::ShardId lost = shard();
  order("shard/recover", R"({"recover":true,"force":true})");
  ASSERT_TRUE(run_until([&] { return shard() != lost; }));
  const std::size_t client = connect(1);
  ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  EXPECT_TRUE(run_until([&] { return say(client, "GET n") == "5"; }));
}

TEST_F(LogZones, TheyTakePartInSplitMergeMoveDrainAndChecks) {
  begin("abwabw", 2);
  use_keyspace(R"("partition":"range","zone_replicas":{"a":2,"b":2},"log_replicas":{"w":1})");
  ASSERT_EQ(say(0, "MSET a 1 z 2"), "OK");
  ASSERT_TRUE(settles_as("Waabb"));
  order("shard/split", R"({"shard":)" + shard_text() + R"(,"at":"m"})");
  ASSERT_TRUE(settles_as("Waabb", 2));
  order("shard/merge", R"({"shard":)" + shard_text() + "}");
  ASSERT_TRUE(settles_as("Waabb"));

  const std::size_t from = store_of(2).find(shard()) != nullptr ? 2 : 5;
  const std::size_t to = 7 - from;
  const auto move_to = [&](std::size_t target) {
    return R"({"shard":)" + shard_text() + R"(,"from":")" + machines_[from]->name + R"(","to":")" +
           machines_[target]->name + "\"}";
  };
  order("shard/move", move_to(to));
  ASSERT_TRUE(run_until([&] { return pieces(from).empty(); }, Duration::seconds(90)));
  ASSERT_TRUE(settles_as("Waabb"));
  order("node/change", R"({"draining":true,"name":")" + machines_[to]->name + "\"}");
  ASSERT_TRUE(run_until([&] { return pieces(to).empty(); }, Duration::seconds(90)));
  ASSERT_TRUE(settles_as("Waabb"));

  const std::string first = post(0, "shard/verify", R"({"shard":)" + shard_text() + "}");
  wait(Duration::seconds(3));
  EXPECT_THAT(post(0, "shard/verify", first.substr(first.find('{'))), HasSubstr(R"("consistent")"));
  EXPECT_EQ(say(from, "MGET a z"), "1 2");
}

TEST_F(LogZones, AKeyspaceGainsAndLosesThemOnline) {
  begin("abcw", 2);
  use_keyspace(R"("shards":2)");
  ASSERT_TRUE(settles_as("abc", 2));
  order("keyspace/alter", R"({"name":"k","replicas":2,"log_replicas":{"c":1}})");
  ASSERT_TRUE(settles_as("Cab", 2));
  order("keyspace/alter", R"({"name":"k","log_replicas":{"w":1},"zone_replicas":{"a":1,"c":1}})");
  ASSERT_TRUE(settles_as("Wac", 2));
  order("keyspace/alter", R"({"name":"k","log_replicas":{},"zone_replicas":{},"replicas":3})");
  ASSERT_TRUE(settles_as("abc", 2));
  EXPECT_TRUE(run_until([this] { return pieces(3).empty(); }));
  EXPECT_EQ(say(2, "GET k"), "1");
}

TEST_F(LogZones, AFullAndALogOnlyReplicaExchangeTheirRoles) {
  begin("abc", 2);
  use_keyspace(R"("shards":1,"prefer_leader":"zone=a")");
  for (const char* const layout : {"Cab", "Bac"}) {
    alter_to(layout);
    ASSERT_TRUE(settles_as(layout)) << layout_of(shard());
  }
}

TEST_F(LogZones, AFullReplicaVotesWhileTheirZoneHasNoNode) {
  begin("ababc", 2);
  const auto relabel = [this](const std::string& zone) {
    order("node/change",
          R"({"name":")" + machines_[4]->name + R"(","labels":{"zone":")" + zone + "\"}}");
    zones_[4] = zone.front();
  };
  use_keyspace(R"("shards":1,"replicas":4,"log_replicas":{"w":1})");
  ASSERT_TRUE(settles_as("aabbc"));
  relabel("w");
  ASSERT_TRUE(settles_as("Waabb"));
  relabel("c");
  ASSERT_TRUE(settles_as("aabbc"));
}

TEST_F(LogZones, TheLastNodeOfTheirZoneCanBeDrained) {
  begin("abwa", 2);
  use_keyspace(R"("shards":1,"zone_replicas":{"a":1,"b":1},"log_replicas":{"w":1})");
  ASSERT_TRUE(settles_as("Wab"));
  order("node/change", R"({"draining":true,"name":"n3"})");
  ASSERT_TRUE(settles_as("aab"));
  order("node/change", R"({"draining":false,"name":"n3"})");
  ASSERT_TRUE(settles_as("Wab"));
}

TEST_F(LogZones, TheSubstituteLeavesOnlyAfterTheLogOnlyReplicaVotes) {
  begin("abcd", 2);
  use_keyspace(R"("shards":1,"replicas":2,"log_replicas":{"w":1})");
  ASSERT_TRUE(run_until([this] { return layout_of(shard()).size() == 3; }));
  std::size_t spare = 0;
  while (layout_of(shard()).contains(zones_[spare])) {
    ++spare;
  }
  order("node/change", R"({"labels":{"zone":"w"},"name":")" + machines_[spare]->name + "\"}");
  zones_[spare] = 'w';
  ASSERT_TRUE(run_until([this] {
    const std::string layout = layout_of(shard());
    EXPECT_NE(layout.size(), 2U) << layout;
    return layout.size() == 3 && layout.starts_with('W');
  }));
}

TEST_F(LogZones, ImpossibleSettingsAreRefusedByName) {
  begin("abw", 2);
  const auto create = [this](const std::string& fields) {
    return post(0, "keyspace/create", R"({"name":"k","database":17,)" + fields + "}");
  };
  EXPECT_THAT(create(R"("log_replicas":{"w":1})"), HasSubstr("3 or 5 together, not 4"));
  EXPECT_THAT(create(R"("replicas":1,"log_replicas":2)"), HasSubstr("needs shared storage"));
  EXPECT_THAT(create(R"("replicas":1,"log_replicas":{"w":2})"), HasSubstr("must be fewer"));
  EXPECT_THAT(create(R"("zone_replicas":{"a":1,"w":1},"log_replicas":{"w":1})"),
              HasSubstr("no other replicas"));
  EXPECT_THAT(create(R"("replicas":2,"log_replicas":{"w":1},"engine":"zab")"),
              HasSubstr("need the engine raft"));
  EXPECT_THAT(create(R"("replication":"chain","replicas":2,"log_replicas":{"w":1})"),
              HasSubstr("'log_replicas'"));
  use_keyspace(R"("replicas":2,"log_replicas":{"w":1})");
  EXPECT_THAT(post(0, "keyspace/alter", R"({"name":"k","log_replicas":0})"),
              HasSubstr("must be 1, 3 or 5"));
}

// The planner and a shard's leader check a step by different rules. If the leader refuses the step
// that the planner repeats, the shard stays as it is forever.
class OverlappingChanges : public LogZones, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  // Starts several changes at once, sometimes while a node is down, and does not wait for them.
  void disturb() {
    std::optional<std::size_t> down;
    if (prng_.chance(1, 3)) {
      down = prng_.below(zones_.size());
      machines_[*down]->crash();
    }
    layout_ = any_layout();
    alter_to(layout_);
    if (prng_.chance(1, 2)) {
      set_draining(drained_, false);
      drained_ = prng_.below(zones_.size());
    }
    set_draining(drained_, true);
    change_any_shard();
    wait(Duration::milliseconds(prng_.between(0, 2'000)));
    if (down.has_value()) {
      start(*down, options_of(*down));
      wait(Duration::milliseconds(prng_.between(100, 2'000)));
    }
  }

  // Whether the other nodes can take all replicas. A log-only zone takes no full replica.
  [[nodiscard]] bool can_drain() const {
    std::ptrdiff_t full = 0;
    std::ptrdiff_t log_only = 0;
    for (std::size_t i = 0; i < zones_.size(); ++i) {
      const bool keeps_logs = layout_.contains(upper(zones_[i]));
      log_only += i != drained_ && keeps_logs ? 1 : 0;
      full += i != drained_ && !keeps_logs && zones_[i] != 'w' ? 1 : 0;
    }
    const auto wanted = std::ranges::count_if(layout_, [](char zone) { return zone < 'a'; });
    return full + std::min(log_only, wanted) >= std::ssize(layout_);
  }

  base::Prng prng_{GetParam()};
  std::string layout_;
  std::size_t drained_ = 0;

 private:
  std::string any_layout() {
    constexpr std::array kLayouts = {"Waabb", "Wac", "abc", "Caabb", "AAbbc"};
    constexpr std::array kSmallest = {"Abc", "Bac", "Cab"};
    const std::size_t drawn = prng_.below(kLayouts.size() + 2);
    const std::string layout = drawn < kLayouts.size() ? kLayouts.at(drawn) : "";
    const bool fits = !layout.empty() && layout.size() <= zones_.size() &&
                      (!layout.contains('W') || zones_.contains('w'));
    return fits ? layout : kSmallest.at(prng_.below(kSmallest.size()));
  }

  // The cluster may refuse the request.
  void change_any_shard() {
    const std::vector<model::ShardRecord>& shards = directory().shards;
    nlohmann::json request = {{"shard", shards[prng_.below(shards.size())].id.value()}};
    const std::uint64_t drawn = prng_.below(5);
    if (drawn == 0) {
      request["at"] = std::string(1, static_cast<char>('a' + prng_.below(26)));
      post(first_running(), "shard/split", request.dump());
    } else if (drawn == 1) {
      post(first_running(), "shard/merge", request.dump());
    } else if (drawn == 2) {
      request["to"] = machines_[prng_.below(zones_.size())]->name;
      post(first_running(), "shard/transfer", request.dump());
    }
  }
};

TEST_P(OverlappingChanges, EndInTheRequestedLayout) {
  constexpr std::array kClusters = {"abcabc", "abcab", "abca", "abcabcw", "abcabw"};
  begin(kClusters.at(prng_.below(kClusters.size())), 2);
  use_keyspace(R"("partition":"range")");
  const auto is_drained = [this] { return pieces(drained_).empty(); };
  const auto has_layout = [this] {
    return std::ranges::all_of(directory().shards, [this](const model::ShardRecord& shard) {
      return layout_of(shard.id) == layout_;
    });
  };
  for (int round = 0; round < 12; ++round) {
    for (int change = 0; change < 3; ++change) {
      disturb();
    }
    ASSERT_TRUE(!can_drain() || run_until(is_drained, Duration::seconds(120))) << show();
    set_draining(drained_, false);
    ASSERT_TRUE(run_until(has_layout, Duration::seconds(200))) << layout_ << ": " << show();
  }
}

// Each of these seeds has found a different dead end.
INSTANTIATE_TEST_SUITE_P(LogZones, OverlappingChanges, ::testing::Values(1, 74, 138));

}  // namespace
}  // namespace ostraka::node::testing
