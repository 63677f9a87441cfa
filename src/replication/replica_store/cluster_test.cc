// Tests with three real nodes in one process: election, writes, crashes, catch-up, membership,
// reads.
#include "replication/replica/membership_target.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::store::testing {
namespace {

using replica::ReadKind;

ClusterOptions small_log() {
  ClusterOptions options;
  options.store.checkpoint_log_bytes = 16U << 10;
  options.store.housekeeping_interval = base::Duration::milliseconds(50);
  options.store.log_keep_entries = 4;
  options.store.log_history_bytes = 0;
  options.store.log_keep_bytes = 64U << 10;
  options.store.snapshot_chunk_bytes = 4U << 10;
  return options;
}

model::NodeId follower_of(Cluster& cluster) {
  for (std::uint32_t i = 1; i <= cluster.options().nodes; ++i) {
    if (model::NodeId(i) != cluster.leader() && cluster.replica(model::NodeId(i)) != nullptr) {
      return model::NodeId(i);
    }
  }
  return {};
}

void put_many(Cluster& cluster, const std::string& prefix, int count, std::size_t bytes = 10) {
  for (int i = 0; i < count; ++i) {
    ASSERT_TRUE(cluster.put(prefix + std::to_string(i), std::string(bytes, 'v'))) << i;
  }
}

TEST(StoreCluster, ElectsAndReplicates) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "k", 20);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.get(cluster.leader(), "k7", ReadKind::linearizable), std::string(10, 'v'));
  for (std::uint32_t i = 1; i <= 3; ++i) {
    EXPECT_EQ(cluster.get(model::NodeId(i), "k19", ReadKind::stale), std::string(10, 'v'));
  }
}

TEST(StoreCluster, ASingleNodeLeadsAndServes) {
  ClusterOptions options;
  options.nodes = 1;
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "v"));
  EXPECT_EQ(cluster.get(model::NodeId(1), "k", ReadKind::linearizable), "v");
  cluster.crash_power(model::NodeId(1));
  cluster.restart(model::NodeId(1));
  ASSERT_TRUE(cluster.elect());
  EXPECT_EQ(cluster.get(model::NodeId(1), "k", ReadKind::linearizable), "v");
}

TEST(StoreCluster, NothingAcknowledgedIsLostWhenTheLeaderDies) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "before", 10);
  const model::NodeId old = cluster.leader();
  cluster.crash(old);
  put_many(cluster, "after", 10);
  EXPECT_NE(cluster.leader(), old);
  cluster.restart(old);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  for (int i = 0; i < 10; ++i) {
    EXPECT_NE(cluster.get(old, "before" + std::to_string(i), ReadKind::stale), "(nil)");
    EXPECT_NE(cluster.get(old, "after" + std::to_string(i), ReadKind::stale), "(nil)");
  }
}

TEST(StoreCluster, AllLosePowerAndComeBack) {
  ClusterOptions options = small_log();
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "k", 60, 500);  // several checkpoints
  for (std::uint32_t i = 1; i <= 3; ++i) {
    cluster.crash_power(model::NodeId(i));
  }
  for (std::uint32_t i = 1; i <= 3; ++i) {
    cluster.restart(model::NodeId(i));
  }
  ASSERT_TRUE(cluster.elect());
  for (int i = 0; i < 60; ++i) {
    EXPECT_EQ(cluster.get(cluster.leader(), "k" + std::to_string(i), ReadKind::linearizable),
              std::string(500, 'v'));
  }
}

TEST(StoreCluster, AFollowerCatchesUpByTheLog) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  const model::NodeId follower = follower_of(cluster);
  cluster.crash(follower);
  put_many(cluster, "k", 50);
  cluster.restart(follower);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.frames(peer::FrameType::snapshot_chunk), 0U);
}

TEST(StoreCluster, AFollowerCatchesUpBySnapshot) {
  Cluster cluster(small_log());
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "old", 5);
  const model::NodeId follower = follower_of(cluster);
  cluster.crash(follower);
  cluster.run(base::Duration::seconds(1));  // the leader stops retaining log for it
  put_many(cluster, "k", 100, 500);
  cluster.restart(follower);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_GT(cluster.frames(peer::FrameType::snapshot_chunk), 2U);
  EXPECT_EQ(cluster.machine(follower).process->store->status().snapshots_installed, 1U);
  EXPECT_EQ(cluster.get(follower, "k99", ReadKind::stale), std::string(500, 'v'));
  EXPECT_EQ(cluster.get(follower, "old0", ReadKind::stale), std::string(10, 'v'));
  // It continues from the log, even after a restart.
  ASSERT_TRUE(cluster.put("more", "1"));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  cluster.crash_power(follower);
  cluster.restart(follower);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.get(follower, "more", ReadKind::stale), "1");
}

TEST(StoreCluster, ASnapshotArrivesWhoseExportTakesLongerThanAReceiverMayBeSilent) {
  ClusterOptions options = small_log();
  options.store.snapshot_timeout = base::Duration::seconds(1);
  const auto is_slow = std::make_shared<bool>(false);
  options.job_latency = [is_slow, lane = options.store.blocking_lane](unsigned asked) {
    return asked == lane && std::exchange(*is_slow, false) ? base::Duration::seconds(3)
                                                           : base::Duration::microseconds(100);
  };
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  const model::NodeId follower = follower_of(cluster);
  cluster.isolate(follower);
  cluster.run(base::Duration::seconds(1));
  put_many(cluster, "k", 100, 500);
  cluster.run(base::Duration::seconds(2));
  cluster.heal();
  // Every job of the sender is slow until the first chunk is sent.
  ASSERT_TRUE(cluster.run_until([&] {
    *is_slow = cluster.frames(peer::FrameType::snapshot_chunk) == 0;
    return cluster.converged();
  })) << cluster.describe();
  EXPECT_EQ(cluster.machine(follower).process->store->status().snapshots_installed, 1U);
}

// Otherwise the stream would occupy one of the receiver's few places until the connection breaks.
TEST(StoreCluster, AReceiverLearnsThatItsSnapshotWasAbandoned) {
  Cluster cluster(small_log());
  ASSERT_TRUE(cluster.elect());
  const model::NodeId leader = cluster.leader();
  const model::NodeId follower = follower_of(cluster);
  cluster.isolate(follower);
  cluster.run(base::Duration::seconds(1));
  put_many(cluster, "k", 100, 5000);
  cluster.run(base::Duration::seconds(2));
  cluster.heal();
  cluster.cut(follower, model::NodeId(6 - leader.value() - follower.value()));
  const Store& receiver = *cluster.machine(follower).process->store;
  ASSERT_TRUE(cluster.run_until([&] { return receiver.status().snapshots_receiving == 1; }));
  ASSERT_TRUE(cluster.machine(leader)
                  .process->store->quarantine(kShard, cluster.replica(leader)->applied(), "a test")
                  .has_value());
  EXPECT_TRUE(cluster.run_until([&] { return receiver.status().snapshots_receiving == 0; }));
  EXPECT_EQ(receiver.status().snapshots_installed, 0U);
}

// A follower that is `shard_kb` behind receives a snapshot whose export takes ten seconds, while
// clients write `written_kb`. Returns the number of snapshots that it needs to catch up.
std::uint64_t snapshots_under_load(int shard_kb, int written_kb) {
  constexpr std::size_t kValueBytes = 10U << 10;
  ClusterOptions options = small_log();
  const auto is_slow = std::make_shared<bool>(false);
  options.job_latency = [is_slow, lane = options.store.blocking_lane](unsigned asked) {
    return asked == lane && std::exchange(*is_slow, false) ? base::Duration::seconds(10)
                                                           : base::Duration::microseconds(100);
  };
  // Slow enough that the leader compacts its log several times while the follower catches up.
  options.delay_min = options.delay_max = base::Duration::milliseconds(10);
  Cluster cluster(std::move(options));
  EXPECT_TRUE(cluster.elect());
  const model::NodeId follower = follower_of(cluster);
  cluster.isolate(follower);
  cluster.run(base::Duration::seconds(1));
  put_many(cluster, "k", shard_kb / 10, kValueBytes);
  cluster.run(base::Duration::seconds(1));
  *is_slow = true;
  cluster.heal();
  EXPECT_TRUE(cluster.run_until([&] { return !*is_slow; }));
  for (int i = 0; i < written_kb / 10; ++i) {
    put_many(cluster, "k", 1, kValueBytes);
  }
  EXPECT_EQ(cluster.frames(peer::FrameType::snapshot_chunk), 0U);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(); }, base::Duration::seconds(60)));
  return cluster.machine(follower).process->store->status().snapshots_installed;
}

// Under a steady load, a second snapshot would be outdated in the same way, and so would all
// others.
TEST(StoreCluster, TheLogWrittenDuringALongSnapshotIsRetainedForItsReceiver) {
  EXPECT_EQ(snapshots_under_load(1500, 700), 1U);
}

TEST(StoreCluster, NoLogLargerThanANewSnapshotIsRetained) {
  EXPECT_EQ(snapshots_under_load(300, 700), 2U);
}

// Engine writes in flight belong to the old state that the snapshot replaces.
TEST(StoreCluster, ASnapshotIsInstalledAfterTheWritesInFlight) {
  ClusterOptions options = small_log();
  options.store.checkpoint_log_bytes = 64U << 10;
  // expiry uses the engine too
  options.store.replica.expiry_interval = base::Duration::seconds(3600);
  options.write_behind_bytes = 4000;
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  const model::NodeId follower = follower_of(cluster);
  SlowEngine& engine = *cluster.machine(follower).process->engine;
  // With 500-byte values, the engine is writing the first batch and less than a batch follows.
  put_many(cluster, "k", 12, 500);
  const model::LogIndex written = cluster.replica(cluster.leader())->applied();
  ASSERT_TRUE(cluster.run_until([&] { return cluster.replica(follower)->applied() == written; }));
  ASSERT_EQ(engine.writes_under_way(), 1);
  cluster.isolate(follower);
  for (int i = 0; i < 12; ++i) {
    ASSERT_TRUE(cluster.put("k" + std::to_string(i), "newer"));
  }
  put_many(cluster, "x", 400, 500);
  ASSERT_EQ(engine.writes_under_way(), 1);
  cluster.heal();
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.machine(follower).process->store->status().snapshots_installed, 1U);
  for (int i = 0; i < 12; ++i) {
    EXPECT_EQ(cluster.get(follower, "k" + std::to_string(i), ReadKind::stale), "newer") << i;
  }
}

ClusterOptions small_checkpoints_and_history(std::uint64_t bytes) {
  ClusterOptions options = small_log();
  options.store.log_history_bytes = bytes;
  options.store.log_keep_bytes = 4 * bytes;
  return options;
}

// The leader that saw the follower leave fails too, so the remaining nodes must have kept the log.
TEST(StoreCluster, WhoTakesOverHasTheHistoryThatAMemberWhoWasAwayNeeds) {
  Cluster cluster(small_checkpoints_and_history(1U << 20));
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "old", 5);
  const model::NodeId away = follower_of(cluster);
  cluster.crash(away);
  cluster.run(base::Duration::seconds(1));
  put_many(cluster, "k", 100, 500);  // several checkpoints
  cluster.run(base::Duration::seconds(1));
  cluster.crash(cluster.leader());
  cluster.restart(away);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.frames(peer::FrameType::snapshot_chunk), 0U);
  EXPECT_EQ(cluster.get(away, "k99", ReadKind::stale), std::string(500, 'v'));
}

TEST(StoreCluster, TheHistoryIsBounded) {
  constexpr std::uint64_t kHistory = 64U << 10;
  ClusterOptions options = small_checkpoints_and_history(kHistory);
  options.store.log_keep_entries = 1000;  // larger than the history
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  std::uint64_t most = 0;
  for (int round = 0; round < 10; ++round) {
    put_many(cluster, "k", 40, 1000);
    for (std::uint32_t i = 1; i <= 3; ++i) {
      most = std::max(most, cluster.machine(model::NodeId(i)).process->log->pinned_bytes(kShard));
    }
  }
  EXPECT_GT(most, kHistory);
  EXPECT_LT(most, 4 * kHistory);
}

// Each process writes less than the history, so it cannot tell the log's age from its own writes.
TEST(StoreCluster, RestartsDoNotLengthenTheHistory) {
  constexpr std::uint64_t kHistory = 256U << 10;
  ClusterOptions options = small_checkpoints_and_history(kHistory);
  options.nodes = 1;
  options.store.log_keep_bytes = 100 * kHistory;
  Cluster cluster(std::move(options));
  const model::NodeId node(1);
  for (int round = 0; round < 30; ++round) {
    ASSERT_TRUE(cluster.elect());
    put_many(cluster, "k", 20, 4000);
    cluster.run(base::Duration::seconds(1));
    ASSERT_LT(cluster.machine(node).process->log->pinned_bytes(kShard), 4 * kHistory) << round;
    cluster.crash(node);
    cluster.restart(node);
  }
}

// If a checkpoint waited for the next tick, large values would fill the engine's memory meanwhile.
TEST(StoreCluster, MembersMakeTheirCheckpointsAtDifferentTimes) {
  Cluster cluster{ClusterOptions()};
  ASSERT_TRUE(cluster.elect());
  std::uint64_t before = 0;
  for (int second = 0; second < 130; ++second) {
    ASSERT_TRUE(cluster.put("k", "v"));
    cluster.run(base::Duration::seconds(1));
    std::uint64_t all = 0;
    for (std::uint32_t node = 1; node <= 3; ++node) {
      all += cluster.machine(model::NodeId(node)).process->store->status().checkpoints;
    }
    EXPECT_LE(all, std::exchange(before, all) + 1) << second;
  }
  EXPECT_GE(before, 6U);
}

TEST(StoreCluster, ACheckpointThatIsDueFollowsTheLastOneAtOnce) {
  ClusterOptions options = small_log();
  options.nodes = 1;
  options.store.housekeeping_interval = base::Duration::seconds(1);
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  SlowEngine& engine = *cluster.machine(model::NodeId(1)).process->engine;
  engine.hold_flushes();
  put_many(cluster, "a", 20, 1000);
  ASSERT_TRUE(cluster.run_until([&] { return engine.flushes_held() == 1; }));
  put_many(cluster, "b", 20, 1000);
  engine.release_flush();
  EXPECT_EQ(engine.flushes_held(), 0U);
  cluster.run(base::Duration::milliseconds(1));
  EXPECT_EQ(engine.flushes_held(), 1U);
  engine.release_flush();
  cluster.run(base::Duration::milliseconds(1));
  EXPECT_EQ(engine.flushes_held(), 0U);
}

// Stopping a node does not wait for an unresponsive disk.
TEST(StoreCluster, TheLastCheckpointHasADeadline) {
  ClusterOptions options;
  options.nodes = 1;
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "v"));
  Machine& machine = cluster.machine(model::NodeId(1));
  machine.process->engine->hold_flushes();
  std::vector<base::Status> outcomes;
  const base::Instant deadline = machine.process->executor->now() + base::Duration::seconds(2);
  machine.process->store->checkpoint_until(
      deadline, [&](const base::Status& status) { outcomes.push_back(status); });
  cluster.run(base::Duration::milliseconds(1900));
  EXPECT_TRUE(outcomes.empty());
  cluster.run(base::Duration::milliseconds(200));
  ASSERT_EQ(outcomes.size(), 1U);
  EXPECT_EQ(outcomes.front().error().code, base::ErrorCode::deadline_exceeded);
  machine.process->engine->release_flush();
  cluster.run(base::Duration::milliseconds(10));
  EXPECT_EQ(outcomes.size(), 1U);
}

TEST(StoreCluster, WritesAreTakenAgainAsSoonAsTheEngineHasRoom) {
  ClusterOptions options;
  options.nodes = 1;
  options.store.housekeeping_interval = base::Duration::seconds(1);
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  SlowEngine& engine = *cluster.machine(model::NodeId(1)).process->engine;
  const auto is_busy = [&] {
    const base::Status status = cluster.replica(model::NodeId(1))->request_state_hash();
    return !status.has_value() && status.error().code == base::ErrorCode::busy;
  };
  engine.stall(true);
  ASSERT_TRUE(cluster.run_until(is_busy, base::Duration::seconds(2)));
  cluster.run(base::Duration::milliseconds(300));
  EXPECT_TRUE(is_busy());
  engine.stall(false);
  cluster.run(base::Duration::milliseconds(30));
  EXPECT_FALSE(is_busy());
}

TEST(StoreCluster, TwoShardsOnOneEngineGoTheirOwnWays) {
  ClusterOptions options = small_log();
  options.shards = 2;
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect(kShard));
  ASSERT_TRUE(cluster.elect(kSecondShard));
  ASSERT_TRUE(cluster.put("k", "first", kShard));
  ASSERT_TRUE(cluster.put("k", "second", kSecondShard));
  model::NodeId follower;
  for (std::uint32_t i = 1; i <= 3; ++i) {
    if (model::NodeId(i) != cluster.leader(kShard) &&
        model::NodeId(i) != cluster.leader(kSecondShard)) {
      follower = model::NodeId(i);
    }
  }
  cluster.crash(follower);
  cluster.run(base::Duration::seconds(1));
  put_many(cluster, "x", 100, 500);  // only the first shard needs a snapshot
  ASSERT_TRUE(cluster.put("k2", "second too", kSecondShard));
  cluster.restart(follower);
  ASSERT_TRUE(cluster.run_until(
      [&] { return cluster.converged(kShard) && cluster.converged(kSecondShard); }));
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::stale, {}, kShard), "first");
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::stale, {}, kSecondShard), "second");
  EXPECT_EQ(cluster.get(follower, "k2", ReadKind::stale, {}, kSecondShard), "second too");
  EXPECT_EQ(cluster.machine(follower).process->store->status().snapshots_installed, 1U)
      << cluster.describe(kShard) << cluster.describe(kSecondShard);
}

TEST(StoreCluster, LeadershipMovesOnRequest) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "1"));
  const model::NodeId to = follower_of(cluster);
  const base::Status moved = cluster.transfer(to);
  ASSERT_TRUE(moved.has_value()) << moved.error().to_string();
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() == to; }));
  ASSERT_TRUE(cluster.put("k", "2"));
  EXPECT_EQ(cluster.get(to, "k", ReadKind::linearizable), "2");
}

TEST(StoreCluster, AddPromoteRemove) {
  Cluster cluster(small_log());
  ASSERT_TRUE(cluster.elect());
  put_many(cluster, "k", 100, 500);
  const model::NodeId added = cluster.add_machine();
  cluster.run(base::Duration::milliseconds(100));
  const auto now = [&] { return cluster.replica(cluster.leader())->protocol().configuration(); };
  base::Status changed = cluster.change(*replica::with_learner(now(), cluster.member(added)));
  ASSERT_TRUE(changed.has_value()) << changed.error().to_string();
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  changed = cluster.change(*replica::with_promoted(now(), added));
  ASSERT_TRUE(changed.has_value()) << changed.error().to_string();
  EXPECT_EQ(now().voters.size(), 4U);
  const model::NodeId removed = follower_of(cluster);
  changed = cluster.change(*replica::without(now(), removed));
  ASSERT_TRUE(changed.has_value()) << changed.error().to_string();
  cluster.crash(removed);
  ASSERT_TRUE(cluster.put("after", "1"));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(); })) << cluster.describe();
  EXPECT_EQ(cluster.get(added, "k99", ReadKind::stale), std::string(500, 'v'));
  EXPECT_EQ(cluster.machine(added).process->transport->members.size(), 3U);
  // After a restart the node reads the membership from its own disk.
  cluster.crash_power(added);
  cluster.restart(added);
  EXPECT_EQ(cluster.replica(added)->protocol().configuration().voters.size(), 3U);
}

TEST(StoreCluster, JointConsensusReplacesAMember) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "1"));
  const model::NodeId added = cluster.add_machine();
  const model::Configuration now = cluster.replica(cluster.leader())->protocol().configuration();
  const auto grown = *replica::with_learner(now, cluster.member(added));
  const auto promoted = *replica::with_promoted(*grown, added);
  const auto target = *replica::without(*promoted, follower_of(cluster));
  const base::Status changed = cluster.change(target, true);
  ASSERT_TRUE(changed.has_value()) << changed.error().to_string();
  const model::Configuration after = cluster.replica(cluster.leader())->protocol().configuration();
  EXPECT_FALSE(after.is_joint());
  EXPECT_EQ(after.voters, target->voters);
  ASSERT_TRUE(cluster.put("k", "2"));
}

TEST(StoreReads, LeaseReadsSendNoMessage) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "1"));
  cluster.run(base::Duration::milliseconds(200));
  const model::NodeId leader = cluster.leader();
  EXPECT_TRUE(cluster.replica(leader)->status().lease_valid);
  EXPECT_EQ(cluster.get(leader, "k", ReadKind::linearizable), "1");
  EXPECT_EQ(cluster.replica(leader)->counters().lease_reads, 1U);
  EXPECT_EQ(cluster.replica(leader)->counters().barrier_reads, 0U);
}

TEST(StoreReads, AnIsolatedLeaderServesNoLinearizableReadBeyondItsLease) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "1"));
  const model::NodeId old = cluster.leader();
  cluster.isolate(old);
  cluster.run(base::Duration::milliseconds(400));
  EXPECT_EQ(cluster.get(old, "k", ReadKind::linearizable), std::nullopt);
}

TEST(StoreReads, BoundedStalenessOnAFollower) {
  Cluster cluster({});
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "1"));
  const model::NodeId follower = follower_of(cluster);
  // 0: as fresh as a linearizable read.
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::bounded_staleness), "1");
  ASSERT_TRUE(cluster.put("k", "2"));
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::bounded_staleness), "2");
  const std::uint64_t asked = cluster.frames(peer::FrameType::read_index_request);
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::bounded_staleness, base::Duration::seconds(5)),
            "2");
  EXPECT_EQ(cluster.frames(peer::FrameType::read_index_request), asked);
  cluster.isolate(follower);
  cluster.run(base::Duration::seconds(6));
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::bounded_staleness, base::Duration::seconds(5)),
            std::nullopt);
  EXPECT_EQ(cluster.get(follower, "k", ReadKind::stale), "2");
}

// Full disks: writes are rejected while no quorum can store them, and everything else continues.
class StoreFullDisk : public ::testing::Test {
 protected:
  StoreFullDisk() : cluster_(small_log()) {}
  void set_full(model::NodeId node, bool full) {
    sim_ports::SimDisk& disk = cluster_.machine(node).disk;
    disk.set_capacity(full ? disk.used_bytes() : sim_ports::SimDisk::kUnlimited);
  }
  bool refuses_writes() {
    const base::Status status = cluster_.replica(cluster_.leader())->request_state_hash();
    return !status.has_value() && status.error().code == base::ErrorCode::disk_full;
  }
  Cluster cluster_;
};

TEST_F(StoreFullDisk, ALeaderHandsOverWhenAQuorumHasSpace) {
  ASSERT_TRUE(cluster_.elect());
  put_many(cluster_, "a", 5);
  const model::NodeId first = cluster_.leader();
  set_full(first, true);
  ASSERT_TRUE(
      cluster_.run_until([&] { return !cluster_.leader().is_none() && cluster_.leader() != first; },
                         base::Duration::milliseconds(3000)));
  put_many(cluster_, "b", 5);
  set_full(first, false);
  ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged(); })) << cluster_.describe();
}

TEST_F(StoreFullDisk, AMajorityOfFullDisksRefusesWritesAndServesReads) {
  ASSERT_TRUE(cluster_.elect());
  put_many(cluster_, "a", 5);
  const model::NodeId leader = cluster_.leader();
  const model::NodeId other = follower_of(cluster_);
  set_full(leader, true);
  set_full(other, true);
  ASSERT_TRUE(cluster_.run_until([&] { return refuses_writes(); }));
  for (int second = 0; second < 10; ++second) {
    cluster_.run(base::Duration::seconds(1));
    ASSERT_EQ(cluster_.leader(), leader) << "after " << second << " s";
    EXPECT_TRUE(refuses_writes());
    EXPECT_EQ(cluster_.get(leader, "a3", ReadKind::linearizable), std::string(10, 'v'));
  }
  set_full(leader, false);
  set_full(other, false);
  put_many(cluster_, "b", 5);
  ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged(); })) << cluster_.describe();
}

TEST_F(StoreFullDisk, FullFollowersAreKnownToALeaderWithSpace) {
  ASSERT_TRUE(cluster_.elect());
  put_many(cluster_, "a", 5);
  const model::NodeId leader = cluster_.leader();
  for (std::uint32_t i = 1; i <= 3; ++i) {
    if (model::NodeId(i) != leader) {
      set_full(model::NodeId(i), true);
    }
  }
  ASSERT_TRUE(cluster_.run_until([&] { return refuses_writes(); }));
  EXPECT_EQ(cluster_.get(leader, "a3", ReadKind::linearizable), std::string(10, 'v'));
  set_full(follower_of(cluster_), false);
  ASSERT_TRUE(cluster_.run_until([&] { return !refuses_writes(); }));  // its engine has reopened
  put_many(cluster_, "b", 5);
}

}  // namespace
}  // namespace ostraka::store::testing
