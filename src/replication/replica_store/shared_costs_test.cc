// Tests, under every replication engine, that busy shards share their syncs and that nothing is
// lost or stalled by it.
#include "base/prng.h"
#include "codec/command/operation.h"
#include "model/cluster_version.h"
#include "protocol/engines/engines.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace ostraka::store::testing {
namespace {

using base::Duration;

constexpr std::uint32_t kBusyShards = 9;
constexpr model::SessionId kLoadSession{7};
// Of all shards. Among equal followers, a commit expects the lower identifier.
constexpr model::NodeId kLeaderNode{1};
constexpr model::NodeId kExpectedNode{2};
constexpr model::NodeId kTrailingNode{3};

// Clients that each write to a random shard, and continue shortly after the reply.
class ClosedLoop final : public replica::SessionListener {
 public:
  ClosedLoop(const protocol::Engine& engine, model::ClusterVersion version)
      : cluster(options_of(engine)) {
    for (std::uint32_t i = 1; i <= kBusyShards; ++i) {
      prepare(model::ShardId(i), version);
    }
    for (std::uint32_t i = 1; i <= 3; ++i) {
      cluster.machine(model::NodeId(i)).process->store->set_sessions(this);
    }
  }

  // Returns once every command is answered.
  void run(int clients, int commands) {
    left_ = commands;
    const int expected = answered_ + commands;
    const std::uint64_t before = count_syncs();
    for (int i = 0; i < clients; ++i) {
      submit_soon();
    }
    EXPECT_TRUE(cluster.run_until([&] { return answered_ == expected; }));
    trailing_syncs = count_syncs() - before;
  }

  void on_result(model::ShardId shard, model::SessionId /*session*/, model::Serial serial,
                 const base::Result<base::ByteView>& results) override {
    EXPECT_TRUE(results.has_value());
    Stream& stream = streams_.at(shard);
    if (serial > stream.answered) {  // followers report it later
      EXPECT_EQ(serial, stream.answered.next());
      stream.answered = serial;
      ++answered_;
      submit_soon();
    }
  }
  void on_refused(model::ShardId /*shard*/, model::SessionId /*session*/, model::Serial /*first*/,
                  std::uint32_t /*count*/, base::ErrorCode code) override {
    ADD_FAILURE() << base::text_of(code);
  }
  void on_leadership(model::ShardId /*shard*/, bool /*here*/, model::NodeId /*leader*/) override {}

  Cluster cluster;
  std::uint64_t trailing_syncs = 0;  // in the last run

 private:
  struct Stream {
    replica::Replica* leader = nullptr;
    model::Serial sent;
    model::Serial answered;
  };

  static ClusterOptions options_of(const protocol::Engine& engine) {
    ClusterOptions options;
    options.shards = kBusyShards;
    options.protocol_engine = engine.name;
    options.delay_max = options.delay_min;  // the messages of a turn arrive together, as in TCP
    return options;
  }

  void prepare(model::ShardId shard, model::ClusterVersion version) {
    ASSERT_TRUE(cluster.put("k", "v", shard));
    if (cluster.leader(shard) != kLeaderNode) {
      cluster.replica(cluster.leader(shard), shard)
          ->transfer_leadership(kLeaderNode, [](const base::Status&) {});
    }
    replica::Replica& led = *cluster.replica(kLeaderNode, shard);
    ASSERT_TRUE(cluster.run_until([&] { return led.register_session(kLoadSession).has_value(); }));
    ASSERT_TRUE(led.raise_cluster_version(version).has_value());
    cluster.run(Duration::milliseconds(60));
    streams_[shard].leader = &led;
  }

  void submit_soon() {
    if (left_-- <= 0) {
      return;
    }
    const model::ShardId shard(prng_.below(kBusyShards) + 1);
    cluster.machine(kLeaderNode)
        .process->executor->run_at(
            cluster.scheduler().now() + Duration::microseconds(prng_.between(50, 400)),
            [this, shard] { submit(shard); });
  }

  void submit(model::ShardId shard) {
    codec::Operation operation;
    operation.code = codec::OpCode::set;
    operation.keyspace = model::KeyspaceId(static_cast<std::uint32_t>(shard.value()));
    const std::string key = std::to_string(prng_.below(100));
    operation.key = key;
    codec::CommandBuilder builder;
    builder.add(operation);
    const std::string command = builder.take();
    const base::ByteView view = command;
    Stream& stream = streams_.at(shard);
    stream.sent = stream.sent.next();
    EXPECT_TRUE(
        stream.leader->submit_commands(kLoadSession, stream.sent, stream.answered, {&view, 1})
            .has_value());
  }

  std::uint64_t count_syncs() { return cluster.machine(kTrailingNode).process->log->stats().syncs; }

  base::Prng prng_{1};
  std::map<model::ShardId, Stream> streams_;
  int left_ = 0;
  int answered_ = 0;
};

class SharedCostsTest : public ::testing::TestWithParam<protocol::Engine> {};

TEST_P(SharedCostsTest, BusyShardsShareSyncsAndConverge) {
  ClosedLoop separate(GetParam(), model::ClusterVersion(4));
  ClosedLoop shared(GetParam(), model::kClusterVersionNewest);
  separate.run(64, 2000);
  shared.run(64, 2000);
  EXPECT_LT(shared.trailing_syncs, separate.trailing_syncs);
  EXPECT_EQ(separate.cluster.messages_that_can_wait, 0U) << "a released node may be a member";
  EXPECT_GT(shared.cluster.messages_that_can_wait, 0U);
  shared.cluster.run(Duration::milliseconds(100));
  for (std::uint32_t i = 1; i <= kBusyShards; ++i) {
    const model::ShardId shard(i);
    EXPECT_TRUE(shared.cluster.converged(shard)) << shared.cluster.describe(shard);
  }
}

TEST_P(SharedCostsTest, NoFollowerWaitsForALoneWriter) {
  ClosedLoop load(GetParam(), model::kClusterVersionNewest);
  load.run(1, 100);
  EXPECT_EQ(load.cluster.messages_that_can_wait, 0U);
}

TEST_P(SharedCostsTest, WritesContinueWhenTheExpectedFollowerIsCutOff) {
  ClosedLoop load(GetParam(), model::kClusterVersionNewest);
  load.run(64, 300);
  load.cluster.cut(kLeaderNode, kExpectedNode);
  const base::Instant began = load.cluster.scheduler().now();
  load.run(64, 300);
  EXPECT_LT(load.cluster.scheduler().now() - began, Duration::milliseconds(30));
}

INSTANTIATE_TEST_SUITE_P(Engines, SharedCostsTest, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) {
                           std::string name(tested.param.name);
                           std::erase(name, '-');
                           return name;
                         });

TEST(UnreadShard, PausesItsHeartbeatsOnlyOnACrowdedNodeFromVersion6) {
  constexpr model::ShardId kWatched{2};
  for (const auto& [above, version] : {std::pair(2, 6U), std::pair(2, 5U), std::pair(3, 6U)}) {
    ClusterOptions options;
    options.shards = 4;  // the meta shard does not count
    options.store.replica.quiesce_after = Duration::seconds(60);
    options.store.replica.pause_heartbeats_above = above;
    options.store.replica.pause_heartbeats_after = Duration::seconds(3);
    Cluster cluster(std::move(options));
    for (std::uint32_t i = 2; i <= 4; ++i) {
      ASSERT_TRUE(cluster.put("k", "v", model::ShardId(i)));
    }
    const model::NodeId node = cluster.leader(kWatched);
    replica::Replica& leader = *cluster.replica(node, kWatched);
    const model::ClusterVersion raised(static_cast<model::ClusterVersion::rep>(version));
    ASSERT_TRUE(leader.raise_cluster_version(raised).has_value());
    const model::Term term = leader.status().protocol.term;
    const auto is_paused = [&] {
      cluster.run(Duration::milliseconds(500));
      const std::uint64_t before = cluster.sent(kWatched);
      cluster.run(Duration::seconds(2));
      return cluster.sent(kWatched) - before < 40;  // 160 without pauses
    };
    const bool pauses = above == 2 && version == 6;
    EXPECT_EQ(is_paused(), pauses);
    EXPECT_EQ(cluster.get(node, "k", replica::ReadKind::linearizable, {}, kWatched), "v");
    EXPECT_FALSE(is_paused());
    EXPECT_TRUE(leader.status().lease_valid);
    cluster.run(Duration::milliseconds(200));
    EXPECT_EQ(is_paused(), pauses);
    EXPECT_EQ(leader.status().protocol.term, term);
    cluster.isolate(node);
    const model::NodeId other(node.value() % 3 + 1);
    const auto has_new_leader = [&] {
      const model::NodeId now = cluster.replica(other, kWatched)->leader();
      return !now.is_none() && now != node;
    };
    EXPECT_TRUE(cluster.run_until(has_new_leader, Duration::seconds(3)));
  }
}

TEST(RarelyUsedShard, QuiescesSoonOnlyOnACrowdedNode) {
  constexpr model::NodeId kOnlyNode{1};
  constexpr model::ShardId kRare{2};
  constexpr model::ShardId kFrequent{3};
  for (const std::uint32_t shards : {10U, 120U}) {
    ClusterOptions options;
    options.nodes = 1;
    options.shards = shards;
    options.store.replica.quiesce_after = Duration::seconds(60);
    Cluster cluster(std::move(options));
    for (std::uint32_t i = 2; i <= shards; ++i) {
      ASSERT_TRUE(cluster.put("k", "v", model::ShardId(i)));
    }
    for (int step = 0; step <= 30; ++step) {
      ASSERT_TRUE(cluster.put("k", "v", kFrequent));
      ASSERT_TRUE(step % 10 != 0 || cluster.put("k", "v", kRare));
      cluster.run(Duration::milliseconds(100));
    }
    cluster.run(Duration::milliseconds(300));
    EXPECT_EQ(cluster.replica(kOnlyNode, kRare)->quiesced(), shards > 100);
    EXPECT_FALSE(cluster.replica(kOnlyNode, kFrequent)->quiesced());
  }
}

}  // namespace
}  // namespace ostraka::store::testing
