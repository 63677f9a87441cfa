// Tests shards of shared storage that have one full replica and two log-only replicas.
#include "node/tests/stores/stores_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <ranges>
#include <string>

namespace ostraka::node::testing {
namespace {

class TwoLayers : public StoresWorld {
 protected:
  // Afterwards each key has the value 1, and node 0 has a log-only replica.
  void begin(const std::string& fields = R"(,"replicas":1,"log_replicas":2)") {
    for (std::size_t i = 0; i < 3; ++i) {
      boot(i, with_short_log());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() == model::kClusterVersionNewest;
    }));
    wait(1);
    create_shared(0, fields);
  }

  void begin_led_by_node_two() {
    begin();
    ASSERT_TRUE(settles(1));
    lead(2);
  }

  // Pinned, so that the leadership stays there.
  void lead(std::size_t index) {
    if (!of(index)->leads()) {
      order("shard/transfer", R"({"shard":)" + shard_text() + R"(,"pin":true,"to":")" +
                                  machines_[index]->name + "\"}");
    }
    ASSERT_TRUE(run_until([&] { return of(index)->leads(); }));
    ASSERT_TRUE(settles(1));
  }

  // The node discards its log as early as it may.
  static Options with_short_log() {
    Options options = member();
    options.store.log_keep_entries = 0;
    options.store.log_history_bytes = 0;
    options.store.log_keep_bytes = 1;
    options.store.checkpoint_age = Duration::seconds(1);
    return options;
  }

  // Whether there are that many shards, each with that many replicas that have data.
  [[nodiscard]] bool settles(std::ptrdiff_t full, std::size_t shards = 1) {
    const auto has_layout = [&](const model::ShardRecord& shard) {
      return std::ssize(shard.log_only_nodes) == 3 - full &&
             std::ranges::all_of(std::views::iota(0U, 3U), [&](unsigned i) {
               const replica::Replica* const own = machines_[i]->node->store()->find(shard.id);
               return own != nullptr &&
                      own->is_log_only() ==
                          std::ranges::binary_search(shard.log_only_nodes, model::NodeId(i + 1));
             });
    };
    return run_until(
        [&] { return records().size() == shards && std::ranges::all_of(records(), has_layout); },
        Duration::seconds(90));
  }

  const std::vector<model::ShardRecord>& records() {
    return machines_[0]->node->router()->map().directory().shards;
  }
  replica::Replica* of(std::size_t index) {
    return machines_[index]->node->store()->find(records().front().id);
  }
  std::string shard_text() { return std::to_string(records().front().id.value()); }
};

TEST_F(TwoLayers, AnotherNodeTakesOverWithEveryWrite) {
  begin_led_by_node_two();
  expect_all(kShared, 1, 2);  // only in the logs
  machines_[2]->crash();
  const base::Instant lost = scheduler_.now();
  expect_all(kShared, 1, 3);
  EXPECT_LT(scheduler_.now() - lost, Duration::seconds(10));

  boot(2, with_short_log());
  ASSERT_TRUE(run_until([this] { return machines_[2]->ready; }));
  wait(20);
  EXPECT_TRUE(settles(1));
  expect_all(kShared, 1, 4);
}

TEST_F(TwoLayers, TheShardWaitsForTheStoreAndTheLogsKeepWhatItLacks) {
  begin_led_by_node_two();
  expect_all(kShared, 1, 2);
  set_outage(true);
  expect_all(kShared, 1, 3);
  wait(20);
  for (const auto& machine : machines_) {
    machine->crash();
  }
  boot(0, with_short_log());
  boot(1, with_short_log());
  wait(20);
  EXPECT_TRUE(of(0)->is_log_only() && of(1)->is_log_only());
  EXPECT_TRUE(run_until([this] { return status().contains("cannot take over shard"); }))
      << status();
  set_outage(false);
  expect_all(kShared, 1, 4);
}

TEST_F(TwoLayers, TablesAreCollectedWhileALogOnlyReplicaIsUnreachable) {
  begin_led_by_node_two();
  const std::string first = tables_in(*old_).begin()->first;
  machines_[1]->crash();
  for (int round = 2; round < 20 && old_->objects().contains(first); ++round) {
    expect_all(kShared, 1, round);
    wait(6);
  }
  EXPECT_FALSE(old_->objects().contains(first));
  EXPECT_THAT(records().front().log_only_nodes, ::testing::Contains(model::NodeId(2)));
}

TEST_F(TwoLayers, AFormerFullReplicaContinuesAfterItsTablesWereCollected) {
  begin_led_by_node_two();
  // With long logs, node 2 replays what it has missed instead of getting a snapshot.
  for (std::size_t i = 0; i < 2; ++i) {
    machines_[i]->crash();
    boot(i, member());
    wait(5);
  }
  lead(2);
  const auto tables = tables_in(*old_);
  machines_[2]->crash();
  wait(15);
  order("shard/transfer", R"({"pin":true,"to":"n2","shard":)" + shard_text() + "}");
  int round = 1;
  while (std::ranges::any_of(
      tables, [&](const auto& each) { return old_->objects().contains(each.first); })) {
    ASSERT_LT(round, 30);
    expect_all(kShared, 1, ++round);
    wait(6);
  }
  ASSERT_TRUE(of(1)->leads() && of(0)->is_log_only());
  machines_[1]->crash();
  boot(2, member());
  ASSERT_TRUE(run_until([this] { return machines_[2]->ready; }));
  ASSERT_TRUE(run_until([this] { return of(2)->leads() && of(2)->lacks_table(); }));
  ASSERT_TRUE(run_until([this] { return !of(2)->lacks_table(); }));
  EXPECT_FALSE(of(2)->is_log_only()) << "it has dropped its data without loading the checkpoint";
  expect_all(kShared, 1, round + 1);
}

TEST_F(TwoLayers, AFullReplicaWithAFullDiskHandsOver) {
  begin_led_by_node_two();
  expect_all(kShared, 1, 2);
  machines_[2]->disk->set_capacity(0);
  ASSERT_TRUE(run_until([this] { return !of(2)->leads(); }));
  expect_all(kShared, 1, 3);
}

TEST_F(TwoLayers, TheLastLogOnlyReplicaIsRecoveredWithItsLog) {
  begin();
  for (const std::size_t i : {3U, 4U}) {
    machines_.push_back(
        std::make_unique<Machine>(scheduler_, fabric_, "n" + std::to_string(i + 1)));
    machines_[i]->open_store = machines_[0]->open_store;
    boot(i, joining("n1:7", machines_[i]->peer));
    ASSERT_TRUE(run_until([&] { return machines_[i]->ready; }));
  }
  // The meta shard keeps its quorum without the nodes that are lost.
  order("node/change", R"({"name":"n1","draining":true})");
  order("node/change", R"({"name":"n2","draining":true})");
  ASSERT_TRUE(
      run_until([this] { return of(0) == nullptr && of(1) == nullptr; }, Duration::seconds(90)));
  wait(5);
  if (!of(4)->leads()) {
    order("shard/transfer", R"({"shard":)" + shard_text() + R"(,"pin":true,"to":"n5"})");
  }
  ASSERT_TRUE(run_until([this] { return of(2)->is_log_only() && of(3)->is_log_only(); }));
  machines_[3]->crash();
  expect_all(kShared, 1, 2);
  machines_[4]->crash();
  wait(10);
  const model::ShardId lost = records().front().id;
  order("shard/recover", R"({"recover":true,"force":true})");
  ASSERT_TRUE(run_until([&] { return records().front().id != lost; }));
  expect_all(kShared, 1, 3);
}

TEST_F(TwoLayers, AnOfflineRecoveryDoesNotCountALogOnlyReplica) {
  begin_led_by_node_two();
  wait(3);
  for (const auto& machine : machines_) {
    machine->crash();
  }
  const auto local_shards = [this](std::size_t index) {
    const base::Result<SurvivorReport> report = recover(*machines_[index]->disk);
    return report.has_value() ? report->keyspaces.front().local_shards : 9U;
  };
  EXPECT_EQ(local_shards(0), 0U);
  EXPECT_EQ(local_shards(2), 1U);
}

TEST_F(TwoLayers, ATakeoverFollowsASplitAndAMergeAtAnyTime) {
  begin_led_by_node_two();
  const auto lose_leader_for_a_while = [this](int wanted) {
    const std::size_t victim = of(1)->leads() ? 1 : 2;
    machines_[victim]->crash();
    expect_all(kShared, 1, wanted);
    boot(victim, with_short_log());
    ASSERT_TRUE(run_until([&] { return machines_[victim]->ready; }));
  };
  order("shard/split", R"({"shard":)" + shard_text() + R"(,"at":"key5"})");
  ASSERT_TRUE(run_until([this] { return records().size() == 2; }));
  lose_leader_for_a_while(2);
  ASSERT_TRUE(settles(1, 2));
  lose_leader_for_a_while(3);
  ASSERT_TRUE(settles(1, 2));
  order("shard/merge", R"({"shard":)" + shard_text() + "}");
  ASSERT_TRUE(settles(1));
  lead(2);
  lose_leader_for_a_while(4);
}

TEST_F(TwoLayers, ReplicasKeepTheirDataUntilTheStoreHasACheckpoint) {
  begin("");
  set_outage(true);
  wait(1);
  order("shard/split", R"({"shard":)" + shard_text() + R"(,"at":"key5"})");
  ASSERT_TRUE(run_until([this] { return records().size() == 2; }));
  order("keyspace/alter", R"({"name":"shared","replicas":1,"log_replicas":2})");
  wait(30);
  ASSERT_EQ(records().front().log_only_nodes.size(), 2U);
  EXPECT_FALSE(of(0)->is_log_only() || of(1)->is_log_only() || of(2)->is_log_only());
  set_outage(false);
  ASSERT_TRUE(settles(1, 2));
  order("keyspace/alter", R"({"name":"shared","replicas":3,"log_replicas":0})");
  ASSERT_TRUE(settles(3, 2));
  expect_all(kShared, 1, 2);
}

}  // namespace
}  // namespace ostraka::node::testing
