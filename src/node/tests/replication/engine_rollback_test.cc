// Tests storage engine rollback: a full disk fails a checkpoint, and the engine reopens at the
// previous checkpoint while the node keeps running. No replica may act on its earlier state,
// whatever split, merge or snapshot is in progress.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

class EngineRollbackTest : public KeyspacesTest {
 protected:
  static constexpr model::ShardId kFirst{2};
  static constexpr model::ShardId kSecond{3};
  static constexpr int kKeyCount = 10;
  static constexpr Duration kReopening = Duration::milliseconds(50);

  // The store notices a reopened engine once per `housekeeping`.
  void begin(Duration housekeeping, bool truncates_logs = true) {
    if (truncates_logs) {
      options_.store.log_keep_entries = 0;
      options_.store.log_history_bytes = 0;
      options_.store.log_keep_bytes = 0;
    }
    options_.store.housekeeping_interval = housekeeping;
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->job_latency = [](unsigned lane) {
        return lane == engine_memory::Options().lane ? Duration::milliseconds(10) : Duration();
      };
      start(i, member_with(options_.store));
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::kClusterVersionMerges;
    }));
  }
  static Options member_with(const store::Options& store) {
    Options options = KeyspacesTest::member();
    options.dead_after = Duration::seconds(600);
    options.store.log_keep_entries = store.log_keep_entries;
    options.store.log_history_bytes = store.log_history_bytes;
    options.store.log_keep_bytes = store.log_keep_bytes;
    options.store.housekeeping_interval = store.housekeeping_interval;
    return options;
  }
  void create_range(const std::string& more = {}) {
    create(R"("name":"o","database":17,"partition":"range")" + more);
    ASSERT_TRUE(run_until([this] {
      return everywhere([this](std::size_t i) {
        return machines_[i]->node->router()->database(17).has_value() && copy(i, kFirst) != nullptr;
      });
    }));
  }
  void split() {
    ASSERT_TRUE(post(0, "shard/split", R"({"shard":2,"at":"key5"})").contains(" 200 "));
    ASSERT_TRUE(run_until([this] {
      return everywhere([this](std::size_t i) {
        return copy(i, kSecond) != nullptr && !copy(i, kSecond)->leader().is_none();
      });
    }));
  }

  static bool everywhere(const std::function<bool(std::size_t)>& holds) {
    return holds(0) && holds(1) && holds(2);
  }
  store::Store& store_of(std::size_t node) { return *machines_[node]->node->store(); }
  replica::Replica* copy(std::size_t node, model::ShardId shard) {
    return store_of(node).find(shard);
  }
  std::uint64_t epoch_of(std::size_t node) { return store_of(node).status().engine.epoch; }
  // A node that leads neither the meta shard nor the keyspace's shards.
  std::size_t bystander() {
    std::size_t node = 0;
    while (node < 2 && (leader() == node || led(node) > 0)) {
      ++node;
    }
    return node;
  }
  void wait(Duration time) {
    run_until([] { return false; }, time);
  }
  // Leaves a whole housekeeping interval for what follows.
  void await_housekeeping() {
    const std::int64_t interval = options_.store.housekeeping_interval.as_milliseconds();
    const std::int64_t elapsed = (scheduler_.now() - begun_).as_milliseconds();
    wait(Duration::milliseconds(interval - (elapsed % interval) + 200));
  }
  void set_full(std::size_t node, bool full) {
    sim_ports::SimDisk& disk = *machines_[node]->disk;
    disk.set_capacity(full ? 0 : sim_ports::SimDisk::kUnlimited);
  }
  bool checkpoint(std::size_t node) {
    const auto outcome = std::make_shared<std::optional<bool>>();
    store_of(node).checkpoint([outcome](const base::Status& done) { *outcome = done.has_value(); });
    EXPECT_TRUE(run_until([&] { return outcome->has_value(); }));
    return outcome->value_or(false);
  }
  void checkpoint_all() {
    wait(Duration::milliseconds(200));  // followers learn what is committed
    ASSERT_TRUE(everywhere([this](std::size_t i) { return checkpoint(i); }));
  }
  // Returns when the engine has closed; it is open again after kReopening.
  void roll_back(std::size_t node) {
    const std::uint64_t epoch = epoch_of(node);
    set_full(node, true);
    ASSERT_FALSE(checkpoint(node));
    set_full(node, false);
    ASSERT_TRUE(run_until([&] { return epoch_of(node) > epoch; }));
  }
  void isolate(std::size_t node) {
    for (const std::size_t step : {1U, 2U}) {
      fabric_.reject(machines_[node]->name, machines_[(node + step) % 3]->name);
      fabric_.reject(machines_[(node + step) % 3]->name, machines_[node]->name);
    }
  }
  // Writes a key and truncates the logs of the other nodes, so that `node` needs a snapshot.
  void leave_behind(std::size_t node, const std::string& key) {
    const std::size_t other = (node + 1) % 3;
    ASSERT_TRUE(run_until([&] { return add(other, 17, key, 0).has_value(); }));
    ASSERT_TRUE(add(other, 17, key, 100).has_value());
    wait(Duration::milliseconds(200));
    ASSERT_TRUE(checkpoint(other) && checkpoint((node + 2) % 3));
  }

  // Two shards with keys and a checkpoint; their merge is ordered.
  void begin_merge() {
    begin(Duration::milliseconds(500));
    create_range(R"(,"split_at":["key5"])");
    fill(17, kKeyCount);
    checkpoint_all();
    ASSERT_TRUE(post(0, "shard/merge", R"({"shard":2})").contains(" 200 "));
  }
  bool has_merged(std::size_t node) {
    const auto& bounds = copy(node, kFirst)->state_machine().bounds();
    return bounds.has_value() && bounds->upper.empty();
  }

  void load_as_after_failed_apply(std::size_t node, model::ShardId shard) {
    ASSERT_TRUE(copy(node, shard)->state_machine().load().has_value());
  }
  // Loses a split in a rollback while the child's snapshot is offered. Returns the affected node.
  std::size_t lose_split_and_offer_childs_snapshot() {
    begin(Duration::seconds(9));
    create_range();
    checkpoint_all();
    fill(17, kKeyCount);
    await_housekeeping();
    split();  // three seconds later the changed directory causes a checkpoint
    const std::size_t victim = bystander();
    isolate(victim);
    leave_behind(victim, "key7");
    roll_back(victim);
    wait(kReopening);
    fabric_.heal_all();
    wait(Duration::seconds(2));
    return victim;
  }

  std::optional<std::uint64_t> hash_of(std::size_t node, model::ShardId shard) {
    replica::Replica* here = copy(node, shard);
    if (here == nullptr || store_of(node).status().engine.write_stalled ||
        !here->state_machine().write_out().has_value()) {
      return std::nullopt;
    }
    return here->state_machine().state_hash() + here->applied().value();
  }
  void expect_equal_replicas(std::initializer_list<model::ShardId> shards) {
    const auto is_alive = [this](std::size_t i) { return !machines_[i]->fatal.has_value(); };
    run_until([&] { return !everywhere(is_alive); }, options_.store.housekeeping_interval * 2);
    for (const model::ShardId shard : shards) {
      EXPECT_TRUE(run_until([&] {
        return !everywhere(is_alive) || everywhere([&](std::size_t i) {
          return hash_of(i, shard).has_value() && hash_of(i, shard) == hash_of(0, shard);
        });
      })) << "the replicas of shard "
          << shard.value() << " differ";
    }
    for (std::size_t i = 0; i < 3; ++i) {
      ASSERT_TRUE(is_alive(i)) << machines_[i]->fatal->to_string();
    }
  }

  const base::Instant begun_ = scheduler_.now();
  Options options_;
};

// Guards against the parent's replay overwriting its child's newer data.
TEST_F(EngineRollbackTest, ASnapshotOfAChildWaitsUntilTheLostSplitIsReplayed) {
  const std::size_t victim = lose_split_and_offer_childs_snapshot();
  expect_equal_replicas({kFirst, kSecond});
  EXPECT_EQ(store_of(victim).status().snapshots_installed, 1U);
}

// If the last checkpoint precedes its first entry, the parent has no bounds until it has replayed.
TEST_F(EngineRollbackTest, ASnapshotOfAChildWaitsForAParentThatHasLostItsBounds) {
  begin(Duration::seconds(9));
  const std::size_t victim = (*leader() + 1) % 3;
  store::Options keeps_log;
  keeps_log.housekeeping_interval = Duration::seconds(1);
  machines_[victim]->crash();
  start(victim, member_with(keeps_log));
  ASSERT_TRUE(run_until([&] {
    return machines_[victim]->ready && replica(victim)->leader() == replica(*leader())->leader();
  }));
  create_range();
  fill(17, kKeyCount);
  copy(victim, kFirst)->set_diverged(true);  // stops applying, so the checkpoint has no state
  ASSERT_TRUE(run_until([&] { return !copy(victim, kFirst)->leads(); }));
  ASSERT_TRUE(copy(victim, kFirst)->state_machine().erase().has_value());
  ASSERT_TRUE(copy(victim, kFirst)->reload_state() && checkpoint(victim));
  copy(victim, kFirst)->set_diverged(false);
  split();
  isolate(victim);
  leave_behind(victim, "key7");
  copy(victim, kFirst)->set_diverged(true);  // delays the replay
  roll_back(victim);
  ASSERT_TRUE(run_until([&] { return !copy(victim, kFirst)->state_machine().bounds(); }));
  fabric_.heal_all();
  wait(Duration::seconds(2));
  EXPECT_TRUE(copy(victim, kSecond)->applied().is_none());
  copy(victim, kFirst)->set_diverged(false);
  expect_equal_replicas({kFirst, kSecond});
}

// A rollback restores the parent's bounds from before the split; its snapshot must not clear all of
// that range.
TEST_F(EngineRollbackTest, AParentsSnapshotDoesNotEraseItsChild) {
  const std::size_t victim = lose_split_and_offer_childs_snapshot();
  isolate(victim);
  leave_behind(victim, "key1");
  load_as_after_failed_apply(victim, kFirst);
  fabric_.heal_all();
  expect_equal_replicas({kFirst, kSecond});
  EXPECT_EQ(store_of(victim).status().snapshots_installed, 2U);
}

// Corruption has destroyed a voter's state. With an empty log it would forget its vote and its
// acknowledgements.
TEST_F(EngineRollbackTest, AVoterWhoseStateIsMissingAtARestartLeavesTheGroupAndJoinsAgain) {
  begin(Duration::seconds(1));
  create_range();
  fill(17, kKeyCount);
  split();
  checkpoint_all();
  const std::size_t victim = bystander();
  ASSERT_TRUE(copy(victim, kSecond)->state_machine().erase().has_value());
  ASSERT_TRUE(checkpoint(victim));
  machines_[victim]->crash();
  start(victim, member_with(options_.store));
  const auto is_voter = [&] {
    const auto& voters = copy((victim + 1) % 3, kSecond)->protocol().configuration().voters;
    const model::NodeId id(static_cast<std::uint32_t>(victim + 1));
    return std::ranges::find(voters, id, &model::Member::id) != voters.end();
  };
  ASSERT_TRUE(run_until([&] {
    EXPECT_EQ(store_of(victim).stored_keyspace_shards(), (std::vector{kFirst, kSecond}));
    EXPECT_EQ(copy(victim, kSecond), nullptr);
    return !is_voter() || HasFailure();
  }));
  ASSERT_TRUE(run_until(is_voter));
  expect_equal_replicas({kFirst, kSecond});
  expect_filled(victim, 17, kKeyCount);
}

// Guards against the parent replaying its whole log over its child's newer keys and state.
TEST_F(EngineRollbackTest, AParentWhoseStateIsMissingDoesNotReplayItsLogOverItsChild) {
  begin(Duration::seconds(1), /*truncates_logs=*/false);
  create_range();
  fill(17, kKeyCount);
  split();
  ASSERT_EQ(add(0, 17, "key7", 100), 108);
  checkpoint_all();
  const std::size_t victim = bystander();
  ASSERT_TRUE(copy(victim, kFirst)->state_machine().erase().has_value());
  ASSERT_TRUE(checkpoint(victim));
  machines_[victim]->crash();
  start(victim, member_with(options_.store));
  wait(Duration::seconds(20));
  ASSERT_EQ(add((victim + 1) % 3, 17, "key7", 1), 109);
  expect_equal_replicas({kFirst, kSecond});
}

// The restart applies the split before the replica opens. The replay must not wait for a newer
// committed entry, or a replica that has left its group could never be deleted.
TEST_F(EngineRollbackTest, AnIdleShardReplaysTheSplitThatItsRestartApplied) {
  begin(Duration::seconds(9));
  create_range();
  checkpoint_all();
  fill(17, kKeyCount);
  await_housekeeping();
  split();
  wait(Duration::milliseconds(200));  // the child's log becomes durable
  const std::size_t victim = bystander();
  const model::LogIndex split_at = copy(victim, kFirst)->applied();
  isolate(victim);
  machines_[victim]->crash();
  start(victim, member_with(options_.store));
  ASSERT_TRUE(run_until([&] { return copy(victim, kSecond) != nullptr; }));
  ASSERT_EQ(copy(victim, kFirst)->applied(), split_at);
  roll_back(victim);
  wait(options_.store.housekeeping_interval * 2);
  EXPECT_EQ(copy(victim, kFirst)->applied(), split_at);
  store_of(victim).delete_keyspace_shard(kFirst);
  EXPECT_TRUE(run_until([&] { return copy(victim, kFirst) == nullptr; }));
}

// A diverged replica applies nothing, so its deletion must not wait for a replay.
TEST_F(EngineRollbackTest, ADivergedParentIsDeletedWithoutReplayingItsLostSplit) {
  begin(Duration::seconds(9));
  create_range();
  checkpoint_all();
  fill(17, kKeyCount);
  await_housekeeping();
  split();
  const std::size_t victim = bystander();
  const model::LogIndex split_at = copy(victim, kFirst)->applied();
  isolate(victim);
  ASSERT_TRUE(store_of(victim).quarantine(kFirst, split_at, "it differs").has_value());
  wait(Duration::milliseconds(200));
  roll_back(victim);
  ASSERT_TRUE(run_until([&] { return copy(victim, kFirst)->applied() < split_at; }));
  store_of(victim).delete_keyspace_shard(kFirst);
  EXPECT_TRUE(run_until([&] { return copy(victim, kFirst) == nullptr; }));
}

// Guards against an abort from truncating the log beyond what the replica has applied.
TEST_F(EngineRollbackTest, TheLogOfAChildWithoutStateIsNotCompacted) {
  begin(Duration::seconds(9));
  create_range();
  fill(17, kKeyCount);
  checkpoint_all();
  await_housekeeping();
  split();
  const std::size_t victim = bystander();
  roll_back(victim);
  wait(kReopening);
  load_as_after_failed_apply(victim, kSecond);
  ASSERT_TRUE(checkpoint(victim));
  expect_equal_replicas({kFirst, kSecond});
}

// Guards against closing the child permanently. Recreated with an empty log, it would make the node
// write BARRED.
TEST_F(EngineRollbackTest, AChildKeepsItsLogWhenOnlyItsParentGetsASnapshot) {
  begin(Duration::seconds(9));
  create_range();
  checkpoint_all();
  fill(17, kKeyCount);
  await_housekeeping();
  split();
  ASSERT_EQ(add(0, 17, "key7", 1), 9);
  const std::size_t victim = bystander();
  const std::size_t other = (victim + 1) % 3;
  isolate(victim);
  leave_behind(victim, "key1");
  roll_back(victim);
  wait(kReopening);
  fabric_.heal_all();
  wait(Duration::seconds(20));
  EXPECT_EQ(add(other, 17, "key7", 1), 10);
  expect_equal_replicas({kFirst, kSecond});
}

// The receiver would stop, because the snapshot would be older than its announced index.
TEST_F(EngineRollbackTest, ALeaderSendsNoSnapshotOfAStateThatItsEngineHasLost) {
  begin(Duration::seconds(9));
  create_range();
  fill(17, kKeyCount);
  const std::size_t lagging = bystander();
  const std::size_t leading =
      copy((lagging + 1) % 3, kFirst)->leads() ? (lagging + 1) % 3 : (lagging + 2) % 3;
  await_housekeeping();
  isolate(lagging);
  leave_behind(lagging, "key1");
  ASSERT_TRUE(add(leading, 17, "key2", 1).has_value());
  copy(leading, kFirst)->write_out();
  roll_back(leading);
  ASSERT_TRUE(copy(leading, kFirst)->leads());
  wait(kReopening);
  fabric_.heal_all();
  expect_equal_replicas({kFirst});
}

// A closed engine reports I/O errors, which must not stop the node after ten seconds.
TEST_F(EngineRollbackTest, ANodeOutlastsADiskThatIsFullAgainBeforeTheEngineHasReopened) {
  begin(Duration::milliseconds(500));
  create_range();
  fill(17, kKeyCount);
  checkpoint_all();
  split();
  const std::size_t victim = bystander();
  roll_back(victim);
  set_full(victim, true);
  for (int second = 1; second <= 15; ++second) {
    ASSERT_EQ(add((victim + 1) % 3, 17, "key7x", 1), second);
    ASSERT_EQ(add((victim + 1) % 3, 17, "key1x", 1), second);
    wait(Duration::seconds(1));
  }
  set_full(victim, false);
  expect_equal_replicas({model::kMetaShard, kFirst, kSecond});
}

// Replaying the merge needs the right shard. Deleting it early would erase the keys on every node.
TEST_F(EngineRollbackTest, AnAbsorbedShardStaysUntilTheMergeIsInACheckpoint) {
  begin_merge();
  ASSERT_TRUE(
      run_until([&] { return everywhere([this](std::size_t i) { return has_merged(i); }); }));
  for (std::size_t i = 0; i < 3; ++i) {
    set_full(i, true);
    store_of(i).delete_keyspace_shard(kSecond);
  }
  wait(Duration::seconds(3));
  for (std::size_t i = 0; i < 3; ++i) {
    set_full(i, false);
  }
  ASSERT_TRUE(run_until([&] {
    return everywhere([&](std::size_t i) {
      return epoch_of(i) > 1 && has_merged(i) && store_of(i).stored_keyspace_shards().size() == 1 &&
             !store_of(i).is_deleting();
    });
  }));
  expect_equal_replicas({kFirst});
  expect_filled(0, 17, kKeyCount);
}

class MissedMergeAndSplit : public EngineRollbackTest,
                            public ::testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(BelowAndAtTheOldBound, MissedMergeAndSplit,
                         ::testing::Values("key3", "key5"));

// Guards against a deadlock: the node keeps its replica of the merged shard until the new shard has
// a majority, so it must be able to join the new shard while keeping that replica.
TEST_P(MissedMergeAndSplit, TheNodeCompletesTheNewShardsMajority) {
  begin_merge();
  const auto is_serving = [this](std::size_t i) {
    return !copy(i, kSecond)->state_machine().freeze().has_value();
  };
  ASSERT_TRUE(run_until([&] { return !everywhere(is_serving); }));
  const std::size_t behind = bystander();
  const std::size_t survivor = (behind + 1) % 3;
  isolate(behind);
  ASSERT_TRUE(run_until([&] { return has_merged(survivor); }));
  ASSERT_FALSE(has_merged(behind));
  const std::string order = std::string(R"({"shard":2,"at":")") + GetParam() + "\"}";
  wait(Duration::seconds(60));  // until the merged shard's group is gone
  ASSERT_THAT(post(survivor, "shard/split", order), ::testing::HasSubstr(" 200 "));
  wait(Duration::seconds(5));
  leave_behind(behind, "key1");
  machines_[(behind + 2) % 3]->crash();
  wait(Duration::seconds(10));
  fabric_.heal_all();
  wait(Duration::seconds(40));
  EXPECT_EQ(add(survivor, 17, "key7", 100), 108);
}

// Announcing the older version would admit binaries that cannot read the cluster's data, and the
// node would reject client commands that the cluster supports.
TEST_F(EngineRollbackTest, TheClusterVersionNeverGoesBack) {
  begin(Duration::seconds(9));
  const std::size_t node = bystander();
  await_housekeeping();
  roll_back(node);
  wait(kReopening);
  load_as_after_failed_apply(node, model::kMetaShard);
  ASSERT_TRUE(replica(node)->applied().is_none());
  EXPECT_EQ(replica(node)->cluster_version(), replica((node + 1) % 3)->cluster_version());
  EXPECT_TRUE(machines_[node]->node->router()->has_transactions());
  wait(Duration::seconds(2));
  EXPECT_EQ(machines_[node]->log.count("the cluster is at version 1"), 0U);
}

}  // namespace
}  // namespace ostraka::node::testing
