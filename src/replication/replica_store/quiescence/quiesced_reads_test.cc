// Tests, under every engine, that node leases keep an occasionally read shard quiesced.
#include "base/plant_bug.h"
#include "protocol/engines/engines.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace ostraka::store::testing {
namespace {

using base::Duration;
using replica::ReadKind;

// Three nodes with a quiesced shard, whose leader's node holds the other nodes' promises.
class QuiescedReplica {
 public:
  explicit QuiescedReplica(const protocol::Engine& engine, std::uint64_t seed = 1)
      : cluster(options(engine, seed)) {
    EXPECT_TRUE(cluster.elect(kSecondShard) && cluster.put("k", "1", kSecondShard));
    leader = cluster.leader(kSecondShard);
    follower = model::NodeId(leader.value() % 3 + 1);
    cluster.run(Duration::seconds(3));
    EXPECT_EQ(read(leader), "1");  // the first read wakes the shard
    cluster.run(Duration::seconds(3));
    EXPECT_TRUE(replica(leader).quiesced());
  }

  replica::Replica& replica(model::NodeId node) { return *cluster.replica(node, kSecondShard); }
  std::optional<std::string> read(model::NodeId node, ReadKind kind = ReadKind::linearizable) {
    return cluster.get(node, "k", kind, {}, kSecondShard);
  }
  // The result of an immediate read on a leader that does not know that it was deposed.
  std::optional<std::string> read_when_deposed() {
    cluster.isolate(leader);
    cluster.tell_silence(leader);
    for (std::uint32_t i = 1; i <= 3; ++i) {
      cluster.machine(leader).process->store->on_connected(model::NodeId(i));
    }
    EXPECT_TRUE(cluster.run_until([this] { return cluster.leader(kSecondShard) != leader; }));
    EXPECT_TRUE(cluster.put("k", "2", kSecondShard));
    return read(leader);
  }

  Cluster cluster;
  model::NodeId leader;
  model::NodeId follower;

 private:
  static ClusterOptions options(const protocol::Engine& engine, std::uint64_t seed) {
    ClusterOptions options;
    options.seed = seed;
    options.shards = 2;
    options.protocol_engine = engine.name;
    options.store.sessions.expiry_ms = 3'600'000;
    options.store.replica.quiesce_after = Duration::seconds(1);
    return options;
  }
};

class QuiescedReads : public ::testing::TestWithParam<protocol::Engine> {};

TEST_P(QuiescedReads, CostTheShardNoMessageAndNoMemory) {
  QuiescedReplica shard(GetParam());
  const std::uint64_t sent = shard.cluster.sent(kSecondShard);
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(shard.read(shard.leader), "1");
    shard.cluster.run(Duration::seconds(1));
  }
  EXPECT_EQ(shard.cluster.sent(kSecondShard), sent);
  EXPECT_EQ(shard.replica(shard.leader).state_machine().cache().bytes, 0U);
}

TEST_P(QuiescedReads, OfAFollowerCostAQuestionAndSeeTheNextWrite) {
  QuiescedReplica shard(GetParam());
  const std::uint64_t sent = shard.cluster.sent(kSecondShard);
  EXPECT_EQ(shard.read(shard.follower, ReadKind::bounded_staleness), "1");
  shard.cluster.run(Duration::seconds(1));
  EXPECT_EQ(shard.cluster.sent(kSecondShard), sent + 2);
  ASSERT_TRUE(shard.cluster.put("k", "2", kSecondShard));
  EXPECT_EQ(shard.read(shard.follower, ReadKind::bounded_staleness), "2");
}

TEST_P(QuiescedReads, OfAFollowerFindOutThatItsLeaderIsGone) {
  QuiescedReplica shard(GetParam());
  shard.cluster.crash_power(shard.leader);  // without any notification
  static_cast<void>(shard.read(shard.follower, ReadKind::bounded_staleness));
  EXPECT_TRUE(shard.cluster.elect(kSecondShard));
}

TEST_P(QuiescedReads, WakeItWhenTheyAreMany) {
  QuiescedReplica shard(GetParam());
  for (int i = 0; i < 200; ++i) {
    EXPECT_EQ(shard.read(shard.leader), "1");
  }
  EXPECT_FALSE(shard.replica(shard.leader).quiesced());
}

// A pipeline of reads arrives as one command. A quiesced shard reports no load, and never splits.
TEST_P(QuiescedReads, WakeItWhenManyShareOneCommand) {
  QuiescedReplica shard(GetParam());
  codec::CommandBuilder pipeline;
  for (int i = 0; i < 200; ++i) {
    pipeline.add({.code = codec::OpCode::get, .keyspace = model::KeyspaceId(2), .key = "k"});
  }
  replica::testing::TestRead read;
  read.command = base::Buffer::take(pipeline.take());
  shard.replica(shard.leader).read(read);
  ASSERT_TRUE(shard.cluster.run_until([&read] { return read.done; }));
  EXPECT_FALSE(shard.replica(shard.leader).quiesced());
}

TEST_P(QuiescedReads, DoNotCountOnClocksThatRunAway) {
  QuiescedReplica shard(GetParam());
  shard.cluster.machine(shard.leader).clock.set_rate(shard.cluster.scheduler().now(), 995);
  for (const std::uint32_t next : {1U, 2U}) {
    const model::NodeId other((shard.leader.value() + next - 1) % 3 + 1);
    shard.cluster.machine(other).clock.set_rate(shard.cluster.scheduler().now(), 1100);
  }
  shard.cluster.run(Duration::seconds(1));
  ASSERT_TRUE(shard.replica(shard.leader).quiesced());
  EXPECT_EQ(shard.read(shard.leader), "1");
  EXPECT_FALSE(shard.replica(shard.leader).quiesced());
}

TEST_P(QuiescedReads, DoNotHoldUpAHandOver) {
  QuiescedReplica shard(GetParam());
  shard.replica(shard.leader).transfer_leadership(shard.follower, [](const base::Status&) {});
  EXPECT_TRUE(shard.cluster.run_until([&] { return shard.replica(shard.follower).leads(); },
                                      Duration::milliseconds(20)));
}

TEST_P(QuiescedReads, NeverMissTheWriteOfANewLeader) {
  bool is_caught = false;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    EXPECT_EQ(QuiescedReplica(GetParam(), seed).read_when_deposed(), std::nullopt) << seed;
    const base::PlantBug bug(base::PlantedBug::replica_sleeper_speaks);
    is_caught = is_caught || QuiescedReplica(GetParam(), seed).read_when_deposed() == "1";
  }
  EXPECT_TRUE(is_caught);
}

INSTANTIATE_TEST_SUITE_P(Engines, QuiescedReads, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) {
                           std::string name(tested.param.name);
                           std::erase(name, '-');
                           return name;
                         });

}  // namespace
}  // namespace ostraka::store::testing
