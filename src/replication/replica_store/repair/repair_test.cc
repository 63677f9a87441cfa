// Tests that a node with damaged data refetches it from the leader, and loses nothing meanwhile.
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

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
  options.store.scrub_interval = base::Duration::seconds(1);
  return options;
}

class Repairs : public ::testing::Test {
 protected:
  explicit Repairs(ClusterOptions options = small_log()) : cluster_(std::move(options)) {}

  void SetUp() override {
    ASSERT_TRUE(cluster_.elect());
    write("k", 60);
    converge();
  }
  void write(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(cluster_.put(prefix + std::to_string(i), std::string(500, 'v'))) << i;
    }
  }
  void converge() {
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged(); })) << cluster_.describe();
  }
  SlowEngine& engine(model::NodeId node) { return *cluster_.machine(node).process->engine; }
  StoreStatus status(model::NodeId node) { return cluster_.machine(node).process->store->status(); }
  model::NodeId other_than(model::NodeId a, model::NodeId b = {}) {
    for (std::uint32_t i = 1; i <= 3; ++i) {
      if (model::NodeId(i) != a && model::NodeId(i) != b) {
        return model::NodeId(i);
      }
    }
    return {};
  }
  void expect_repaired(model::NodeId node) {
    ASSERT_TRUE(cluster_.run_until([&] { return status(node).repairs == 1; }))
        << cluster_.describe() << status(node).scrub.passes << " passes";
    EXPECT_FALSE(engine(node).is_invalidated());
    EXPECT_FALSE(status(node).damage.has_value());
    cluster_.heal();
    converge();
    EXPECT_EQ(cluster_.get(node, "k7", ReadKind::stale), std::string(500, 'v'));
  }

  Cluster cluster_;
};

TEST_F(Repairs, AFollowerGetsAFullSnapshotWhileItKeepsStoringEntries) {
  const model::NodeId damaged = other_than(cluster_.leader());
  // From here on each write needs the log of the damaged node.
  cluster_.isolate(other_than(cluster_.leader(), damaged));
  engine(damaged).spoil();
  write("more", 30);
  expect_repaired(damaged);
  EXPECT_EQ(cluster_.get(damaged, "more29", ReadKind::stale), std::string(500, 'v'));
  // Everything is on disk: checkpoint and log are consistent.
  cluster_.crash_power(damaged);
  cluster_.restart(damaged);
  converge();
  EXPECT_EQ(cluster_.get(damaged, "more29", ReadKind::stale), std::string(500, 'v'));
}

TEST_F(Repairs, TheNodeStillKnowsWhichReplicasItHasDeleted) {
  const model::NodeId damaged = other_than(cluster_.leader());
  const model::ShardId deleted(77);
  const auto batch = engine(damaged).new_batch();
  kv::put_replica_tombstone(*batch, deleted);
  ASSERT_TRUE(engine(damaged).write(*batch).has_value());
  engine(damaged).spoil(cluster_.replica(damaged)->state_machine().ranges());
  expect_repaired(damaged);
  EXPECT_EQ(kv::has_replica_tombstone(engine(damaged), deleted), true);
}

TEST_F(Repairs, ASnapshotThatTheDamagedEngineRefusesGoesIntoTheNewOne) {
  const model::NodeId damaged = other_than(cluster_.leader());
  cluster_.isolate(damaged);
  write("more", 400);  // beyond what the leader keeps of its log
  engine(damaged).spoil();
  engine(damaged).refuse_tables(base::ErrorCode::corruption);
  ASSERT_TRUE(cluster_.run_until([&] { return status(damaged).damage.has_value(); }));
  cluster_.heal();
  expect_repaired(damaged);
  EXPECT_EQ(status(damaged).snapshots_installed, 1U);
}

// Or its leader could make it the only voter.
TEST_F(Repairs, ANewReplicaReportsTheDamageOfItsNodeAtOnce) {
  const model::NodeId damaged = other_than(cluster_.leader());
  cluster_.isolate(damaged);
  engine(damaged).spoil(cluster_.replica(damaged)->state_machine().ranges());
  ASSERT_TRUE(cluster_.run_until([&] { return status(damaged).damage.has_value(); }));
  cluster_.run(base::Duration::milliseconds(100));
  Store& store = *cluster_.machine(damaged).process->store;
  ASSERT_TRUE(
      store.open_keyspace_shard(kSecondShard, nullptr, {}, {.learns_bounds = true}).has_value());
  cluster_.run(base::Duration::milliseconds(1));
  EXPECT_TRUE(store.find(kSecondShard)->status().leader_health.damaged);
}

TEST_F(Repairs, ALeaderGivesWayFirst) {
  const model::NodeId damaged = cluster_.leader();
  engine(damaged).spoil();
  ASSERT_TRUE(cluster_.run_until(
      [&] { return !cluster_.leader().is_none() && cluster_.leader() != damaged; },
      base::Duration::seconds(2)))
      << cluster_.describe();
  expect_repaired(damaged);
}

// Three of five voters are left. One is intact, one is the damaged leader, and one needs a snapshot
// that this leader cannot send. Nothing commits until the intact voter leads.
class RepairsWithALaggingVoter : public Repairs, public ::testing::WithParamInterface<const char*> {
 protected:
  static constexpr model::NodeId kLagging{3};
  static constexpr model::NodeId kDamaged{5};  // wins a tie in ZAB

  RepairsWithALaggingVoter()
      : Repairs({.nodes = 5, .store = small_log().store, .protocol_engine = GetParam()}) {}

  void SetUp() override {
    Repairs::SetUp();
    ASSERT_TRUE(cluster_.transfer(kDamaged).has_value());
    cluster_.isolate(kLagging);
    write("more", 400);
    cluster_.run(base::Duration::seconds(1));
    ASSERT_EQ(cluster_.leader(), kDamaged);
    cluster_.crash(model::NodeId(1));
    cluster_.crash(model::NodeId(2));
    engine(kDamaged).spoil();
    cluster_.heal();
  }
  void expect_recovery() {
    ASSERT_TRUE(cluster_.run_until([&] { return status(kDamaged).repairs == 1; },
                                   base::Duration::seconds(300)))
        << cluster_.describe();
    EXPECT_TRUE(cluster_.put("new", "1"));
    expect_repaired(kDamaged);
  }
};

TEST_P(RepairsWithALaggingVoter, TheLeaderGivesWayDuringAMembershipChange) {
  auto members = std::make_shared<model::Configuration>(*cluster_.initial());
  members->voters.erase(members->voters.begin());
  cluster_.replica(kDamaged)->change_membership(members, true, [](const base::Status&) {});
  expect_recovery();
}

TEST_P(RepairsWithALaggingVoter, TheLeaderGivesWayAfterItsReelection) {
  cluster_.isolate(kDamaged);
  cluster_.cut(kLagging, model::NodeId(4));
  cluster_.run(base::Duration::seconds(5));
  cluster_.heal();
  cluster_.replica(kDamaged)->campaign();
  expect_recovery();
}

INSTANTIATE_TEST_SUITE_P(Engines, RepairsWithALaggingVoter,
                         ::testing::Values("raft", "multi-paxos", "zab"));

TEST_F(Repairs, WhoIsAloneGoesOnWithWhatIsWhole) {
  const model::NodeId damaged = cluster_.leader();
  engine(damaged).spoil();
  engine(other_than(damaged)).spoil();
  engine(other_than(damaged, other_than(damaged))).spoil();
  cluster_.run(base::Duration::seconds(5));
  ASSERT_TRUE(cluster_.elect());
  EXPECT_TRUE(cluster_.put("new", "1"));
  EXPECT_EQ(status(damaged).repairs, 0U);
  EXPECT_TRUE(status(damaged).damage.has_value());
}

TEST_F(Repairs, ReadingEverythingFindsDamageBeforeAClient) {
  const model::NodeId damaged = other_than(cluster_.leader());
  cluster_.run(base::Duration::seconds(3));
  EXPECT_GT(status(damaged).scrub.passes, 0U);
  EXPECT_EQ(status(damaged).scrub.damages, 0U);
  engine(damaged).spoil();
  expect_repaired(damaged);
  EXPECT_EQ(status(damaged).scrub.damages, 1U);
}

// The scrubber must not follow the end of the log for as long as writes arrive.
TEST_F(Repairs, AScrubPassEndsWhileTheLogGrows) {
  const model::NodeId node = other_than(cluster_.leader());
  const std::uint64_t passes = status(node).scrub.passes;
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(cluster_.put("k", "v"));
    cluster_.run(base::Duration::milliseconds(100));
  }
  EXPECT_GE(status(node).scrub.passes, passes + 2);
}

TEST(RepairsWithExternalRows, WaitUntilUnreadableOnesMayBeDropped) {
  bool may_drop = false;
  ClusterOptions options = small_log();
  options.store.external_log = model::kMetaShard;  // any log that exists
  options.store.external_rows = {{.family = port::Family::data, .lower = "\xf0", .upper = "\xf1"}};
  options.store.may_drop_external_rows = [&may_drop] { return may_drop; };
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.put("k", "v"));
  Process& process = *cluster.machine(model::NodeId(cluster.leader().value() % 3 + 1)).process;
  process.engine->spoil();
  cluster.run(base::Duration::seconds(20));
  EXPECT_TRUE(process.store->status().damage.has_value());
  EXPECT_EQ(process.store->status().repairs, 0U);
  may_drop = true;
  EXPECT_TRUE(cluster.run_until([&] { return process.store->status().repairs == 1; }));
}

class RepairsOfSeveralShards : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(OneOrBothDamaged, RepairsOfSeveralShards, ::testing::Bool());

TEST_P(RepairsOfSeveralShards, AllHaveTheirDataAfterwards) {
  ClusterOptions options = small_log();
  options.shards = 2;
  Cluster cluster(std::move(options));
  ASSERT_TRUE(cluster.elect());
  ASSERT_TRUE(cluster.elect(kSecondShard));
  const auto write = [&cluster](const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(cluster.put(prefix + std::to_string(i), std::string(500, 'v')));
      ASSERT_TRUE(cluster.put(prefix + std::to_string(i), std::string(500, 'w'), kSecondShard));
    }
  };
  write("k", 40);
  const auto converged = [&cluster] {
    return cluster.converged() && cluster.converged(kSecondShard);
  };
  ASSERT_TRUE(cluster.run_until(converged));
  const model::NodeId damaged(cluster.leader().value() % 3 + 1);
  Process& process = *cluster.machine(damaged).process;
  if (GetParam()) {
    process.engine->spoil();
  } else {
    process.engine->spoil(cluster.replica(damaged)->state_machine().ranges());
  }
  write("more", 30);
  ASSERT_TRUE(cluster.run_until([&] { return process.store->status().repairs == 1; }))
      << cluster.describe() << cluster.describe(kSecondShard);
  ASSERT_TRUE(cluster.run_until(converged)) << cluster.describe(kSecondShard);
  for (const char* key : {"k7", "more29"}) {
    EXPECT_EQ(cluster.get(damaged, key, ReadKind::stale), std::string(500, 'v'));
    EXPECT_EQ(cluster.get(damaged, key, ReadKind::stale, {}, kSecondShard), std::string(500, 'w'));
  }
  // Checkpoint and log are consistent for both shards.
  cluster.crash_power(damaged);
  cluster.restart(damaged);
  ASSERT_TRUE(cluster.run_until(converged));
  EXPECT_EQ(cluster.get(damaged, "k7", ReadKind::stale, {}, kSecondShard), std::string(500, 'w'));
}

}  // namespace
}  // namespace ostraka::store::testing
