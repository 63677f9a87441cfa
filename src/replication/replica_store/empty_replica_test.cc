// Tests of keyspace shard replicas that have no data yet.
#include "model/primary_config.h"
#include "model/shard_id_ranges.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::store::testing {
namespace {

class Newcomer : public ::testing::TestWithParam<const char*> {
 protected:
  static bool answers_a_candidate(Cluster& cluster) {
    const model::NodeId self(1);
    const model::NodeId candidate(2);
    Store& store = *cluster.machine(self).process->store;
    EXPECT_TRUE(
        store.open_keyspace_shard(kSecondShard, nullptr, {}, {.learns_bounds = true}).has_value());
    cluster.run(base::Duration::seconds(1));
    const std::uint64_t before = cluster.sent(kSecondShard);

    peer::ReceivedMessage asking{.shard = kSecondShard, .message = {}, .payloads = {}};
    asking.message.from = candidate;
    asking.message.to = self;
    asking.message.kind = 1;  // the message that starts an election in every engine
    asking.message.term = model::Term(1);
    asking.message.index = model::LogIndex(1);
    asking.message.log_term = model::Term(1);
    asking.message.hint_term = model::Term(1);
    asking.message.hint_index = model::LogIndex(candidate.value());
    asking.message.context = 1;
    store.on_protocol_message(asking);
    cluster.run(base::Duration::milliseconds(100));
    return cluster.sent(kSecondShard) > before;
  }
};

// A node that missed a split is a voter of the new shard, but has none of its data.
TEST_P(Newcomer, VotesWhenItIsTheFirstReplicaOfItsNode) {
  Cluster cluster({.store = {}, .protocol_engine = GetParam()});
  EXPECT_TRUE(answers_a_candidate(cluster));
}

// The second replica has forgotten what the first acknowledged. A candidate that still uses the old
// configuration could be elected without those entries.
TEST_P(Newcomer, DoesNotVoteWhenItIsTheSecond) {
  Cluster cluster({.store = {}, .protocol_engine = GetParam()});
  const model::NodeId self(1);
  Store& store = *cluster.machine(self).process->store;
  ASSERT_TRUE(
      store.open_keyspace_shard(kSecondShard, nullptr, {}, {.learns_bounds = true}).has_value());
  store.set_suspended(std::vector{kSecondShard});
  store.delete_keyspace_shard(kSecondShard);
  ASSERT_TRUE(cluster.run_until([&store] { return !store.is_deleting(); }));
  cluster.crash_power(self);
  cluster.restart(self);
  EXPECT_FALSE(answers_a_candidate(cluster));
}

// A heartbeat for the deleted replica was delayed in the network. It names entries that the new
// replica never had. That must not count as a lost log, which would disable the whole node.
TEST_P(Newcomer, IgnoresAHeartbeatThatWasMeantForItsPredecessor) {
  Cluster cluster({.store = {}, .protocol_engine = GetParam()});
  Store& store = *cluster.machine(model::NodeId(1)).process->store;
  const auto open = [&store] {
    return store.open_keyspace_shard(kSecondShard, nullptr, {}, {.learns_bounds = true})
        .has_value();
  };
  ASSERT_TRUE(open());
  store.set_suspended(std::vector{kSecondShard});
  store.delete_keyspace_shard(kSecondShard);
  ASSERT_TRUE(cluster.run_until([&store] { return !store.is_deleting(); }));
  store.set_suspended(std::vector<model::ShardId>());
  ASSERT_TRUE(open());

  peer::ReceivedMessage late{.shard = kSecondShard, .message = {}, .payloads = {}};
  late.message.from = model::NodeId(2);
  late.message.to = model::NodeId(1);
  late.message.kind = protocol::find_engine(GetParam())->heartbeat;
  late.message.term = model::Term(0x10002);  // in Multi-Paxos, a ballot of node 2
  late.message.hint_index = model::LogIndex(142);
  store.on_protocol_message(late);
  EXPECT_EQ(store.find(kSecondShard)->protocol().status().term, model::Term());
}

// Unlike a consensus replica, an empty backup knows the members: it has them from the directory.
TEST(NewBackup, IgnoresAHeartbeatThatWasMeantForItsPredecessor) {
  struct SilentDirectory final : replica::PrimaryConfigAuthority {
    void on_wanted(model::ShardId, std::shared_ptr<const model::PrimaryConfig>) override {}
  } directory;
  Cluster cluster({.store = {}});
  Store& store = *cluster.machine(model::NodeId(1)).process->store;
  const model::ShardId shard(model::kFirstPrimaryBackupShard.value() + 2);
  const auto open = [&] {
    return store.open_keyspace_shard(shard, nullptr, {}, {.learns_bounds = true}).has_value();
  };
  ASSERT_TRUE(open());
  store.set_suspended(std::vector{shard});
  store.delete_keyspace_shard(shard);
  ASSERT_TRUE(cluster.run_until([&store] { return !store.is_deleting(); }));
  store.set_suspended(std::vector<model::ShardId>());
  ASSERT_TRUE(open());
  const model::PrimaryConfig config{.primary = model::NodeId(2), .members = *cluster.initial()};
  store.find(shard)->set_primary_config(std::make_shared<model::PrimaryConfig>(config), directory);

  peer::ReceivedMessage late{.shard = shard, .message = {}, .payloads = {}};
  late.message.from = config.primary;
  late.message.to = model::NodeId(1);
  late.message.kind = protocol::primary_backup_heartbeat();
  late.message.term = config.epoch.next();
  late.message.hint_index = model::LogIndex(142);
  store.on_protocol_message(late);
  EXPECT_EQ(store.find(shard)->protocol().status().term, config.epoch);
}

// After a crash, only the logs of the children exist, and each parent's replay recreates one child.
// If a child's log were deleted before that, the child would return as a voter without its votes.
TEST_P(Newcomer, IsNotRecreatedByAReplayedSplitAfterItsDeletion) {
  Cluster cluster({.nodes = 1, .store = {}, .protocol_engine = GetParam()});
  const model::NodeId self(1);
  const model::ShardId last(5);
  const auto store = [&]() -> Store& { return *cluster.machine(self).process->store; };
  const auto open_parent = [&] {
    const model::ShardBounds bounds{.keyspace = model::kPartitionedFirst, .lower = {}, .upper = {}};
    return store()
        .open_keyspace_shard(kSecondShard, cluster.initial(), bounds, {.learns_bounds = true})
        .has_value();
  };
  ASSERT_TRUE(open_parent() && cluster.elect(kSecondShard));
  for (std::uint64_t parent = kSecondShard.value(); parent < last.value(); ++parent) {
    const model::ShardId child(parent + 1);
    cluster.run(base::Duration::milliseconds(50));
    ASSERT_TRUE(
        store().find(model::ShardId(parent))->split(child, std::to_string(parent)).has_value());
    ASSERT_TRUE(cluster.run_until([&] { return !cluster.leader(child).is_none(); }));
  }
  cluster.crash(self);
  cluster.restart(self);

  ASSERT_TRUE(open_parent());
  store().delete_keyspace_shard(last);
  ASSERT_TRUE(cluster.run_until([&] { return !store().is_deleting(); }));
  cluster.run(base::Duration::seconds(5));
  EXPECT_EQ(store().stored_keyspace_shards(),
            (std::vector{kSecondShard, model::ShardId(3), model::ShardId(4)}));
}

TEST_P(Newcomer, SendsNothingWhileItAwaitsDeletion) {
  Cluster cluster({.store = {}, .protocol_engine = GetParam()});
  Store& store = *cluster.machine(model::NodeId(1)).process->store;
  const model::ShardBounds bounds{.keyspace = model::kPartitionedFirst, .lower = {}, .upper = {}};
  ASSERT_TRUE(store.open_keyspace_shard(kSecondShard, cluster.initial(), bounds, {}).has_value());
  store.set_suspended(std::vector{kSecondShard});
  const std::uint64_t before = cluster.sent(kSecondShard);
  cluster.run(base::Duration::seconds(3));
  EXPECT_EQ(cluster.sent(kSecondShard), before);
  store.set_suspended(std::vector<model::ShardId>());
  cluster.run(base::Duration::seconds(3));
  EXPECT_GT(cluster.sent(kSecondShard), before);
}

// The parent stays closed, as on a damaged engine, until the child has moved away.
TEST_P(Newcomer, IsNotRecreatedByAParentThatOpensAfterItsDeletion) {
  Cluster cluster({.nodes = 1, .store = {}, .protocol_engine = GetParam()});
  const model::NodeId self(1);
  const model::ShardId child(3);
  const auto store = [&]() -> Store& { return *cluster.machine(self).process->store; };
  const model::ShardBounds bounds{.keyspace = model::kPartitionedFirst, .lower = {}, .upper = {}};
  const auto open_parent = [&] {
    return store()
        .open_keyspace_shard(kSecondShard, cluster.initial(), bounds, {.learns_bounds = true})
        .has_value();
  };
  ASSERT_TRUE(open_parent() && cluster.elect(kSecondShard));
  cluster.run(base::Duration::milliseconds(50));
  ASSERT_TRUE(store().find(kSecondShard)->split(child, "m").has_value());
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.leader(child).is_none(); }));
  cluster.crash(self);
  cluster.restart(self);
  store().set_suspended(std::vector{child});
  store().delete_keyspace_shard(child);
  ASSERT_TRUE(cluster.run_until([&] { return !store().is_deleting(); }));
  store().set_suspended(std::vector<model::ShardId>());

  ASSERT_TRUE(open_parent());
  cluster.run(base::Duration::seconds(5));
  EXPECT_EQ(store().find(kSecondShard)->state_machine().bounds()->upper, "m");
  EXPECT_EQ(store().stored_keyspace_shards(), std::vector{kSecondShard});
  ASSERT_EQ(store().find(child), nullptr);
  // The shard can still return, as an empty replica.
  ASSERT_TRUE(store().open_keyspace_shard(child, nullptr, {}, {.learns_bounds = true}).has_value());
  EXPECT_TRUE(store().find(child)->protocol().configuration().voters.empty());
}

// Without that replica the shard may lack the quorum to merge or to unfreeze.
TEST_P(Newcomer, GetsASnapshotOfAShardThatIsFrozen) {
  Cluster cluster({.store = {}, .protocol_engine = GetParam()});
  const model::ShardBounds bounds{.keyspace = model::kPartitionedFirst,
                                  .partition = model::Partition::range,
                                  .lower = "m",
                                  .upper = {},
                                  .epoch = model::Epoch(1)};
  const auto open = [&](std::uint32_t node, bool founds) {
    return cluster.machine(model::NodeId(node))
        .process->store
        ->open_keyspace_shard(kSecondShard, founds ? cluster.initial() : nullptr,
                              founds ? std::optional(bounds) : std::nullopt,
                              {.learns_bounds = true})
        .has_value();
  };
  const auto is_frozen = [&](model::NodeId node) {
    return cluster.replica(node, kSecondShard)->state_machine().freeze().has_value();
  };
  ASSERT_TRUE(open(1, true) && open(2, true));
  ASSERT_TRUE(cluster.elect(kSecondShard));
  cluster.run(base::Duration::seconds(1));
  const model::NodeId leader = cluster.leader(kSecondShard);
  replica::Replica& leading = *cluster.replica(leader, kSecondShard);
  ASSERT_TRUE(leading.raise_cluster_version(model::kClusterVersionMerges).has_value());
  cluster.run(base::Duration::seconds(1));
  ASSERT_TRUE(
      leading.merge({.step = codec::MergeStep::freeze, .other = model::ShardId(3)}).has_value());
  ASSERT_TRUE(cluster.run_until([&] { return is_frozen(leader); }));

  ASSERT_TRUE(open(3, false));
  EXPECT_TRUE(cluster.run_until([&] { return is_frozen(model::NodeId(3)); }));
  EXPECT_GT(cluster.frames(peer::FrameType::snapshot_chunk), 0U);
}

INSTANTIATE_TEST_SUITE_P(Engines, Newcomer, ::testing::Values("raft", "multi-paxos", "zab"));

}  // namespace
}  // namespace ostraka::store::testing
