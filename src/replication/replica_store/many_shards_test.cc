// Tests that no turn and no limit of a node grows with its number of shards.
#include "replication/replica_store/internal/shard_scan.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::store::testing {
namespace {

constexpr model::NodeId kNode{1};

void put_in_each(Cluster& cluster, std::uint32_t shards, const std::string& key,
                 std::size_t bytes) {
  for (std::uint32_t shard = 1; shard <= shards; ++shard) {
    ASSERT_TRUE(cluster.put(key, std::string(bytes, 'v'), model::ShardId(shard))) << shard;
  }
}

TEST(ShardScan, LeavesTurnsToOthersAndVisitsEverybodyOnce) {
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor(scheduler, clock, 1);
  std::map<model::ShardId, int> visits;
  for (std::uint32_t i = 1; i <= 5000; ++i) {
    visits[model::ShardId(i)] = 0;
  }
  int visited = 0;
  std::vector<int> visited_when_others_ran;
  bool ended = false;
  ShardScan<int> walk(
      executor, visits,
      [&](model::ShardId, int& count) {
        ++count;
        if (++visited % 1000 == 1) {
          executor.post([&] { visited_when_others_ran.push_back(visited); });
        }
        return WorkMicroseconds{1};
      },
      [&] { ended = true; });
  walk.begin();
  EXPECT_EQ(visited, 1000);
  EXPECT_FALSE(ended);
  scheduler.run_until(scheduler.now() + base::Duration::milliseconds(1));
  EXPECT_TRUE(ended);
  EXPECT_EQ(visited_when_others_ran, (std::vector{1000, 2000, 3000, 4000, 5000}));
  for (const auto& [shard, count] : visits) {
    ASSERT_EQ(count, 1) << shard.value();
  }
}

// Under an even load, every shard would write its megabyte at the same time.
TEST(ManyShards, LetNoMoreWaitForTheEngineThanOneMay) {
  constexpr std::uint32_t kShards = 12;
  ClusterOptions options;
  options.nodes = 1;
  options.shards = kShards;
  Cluster cluster(std::move(options));
  for (int round = 0; round < 10; ++round) {
    put_in_each(cluster, kShards, std::to_string(round), 20'000);
    std::size_t waiting = 0;
    for (std::uint32_t shard = 1; shard <= kShards; ++shard) {
      waiting += cluster.replica(kNode, model::ShardId(shard))->state_machine().waiting_bytes();
    }
    ASSERT_LE(waiting, SharedBytes().write_behind) << round;
  }
}

// Writing the buffers of thousands of shards in one turn would cause a long pause.
TEST(ManyShards, ACheckpointTakesWhatTheyHaveAppliedInSteps) {
  constexpr std::uint32_t kShards = 6;
  ClusterOptions options;
  options.nodes = 1;
  options.shards = kShards;
  options.store.shared.write_behind = 8U << 20;
  Cluster cluster(std::move(options));
  put_in_each(cluster, kShards, "k", 200'000);
  Machine& machine = cluster.machine(kNode);
  const auto waiting = [&] {
    int count = 0;
    for (std::uint32_t shard = 1; shard <= kShards; ++shard) {
      const auto& state = cluster.replica(kNode, model::ShardId(shard))->state_machine();
      count += state.waiting_bytes() > 100'000 ? 1 : 0;
    }
    return count;
  };
  ASSERT_EQ(waiting(), kShards);
  machine.process->engine->hold_flushes();
  base::Status outcome = base::fail(base::ErrorCode::busy);
  machine.process->store->checkpoint([&](base::Status status) { outcome = std::move(status); });
  EXPECT_EQ(waiting(), kShards - 1);
  EXPECT_EQ(machine.process->engine->flushes_held(), 0U);
  cluster.run(base::Duration::milliseconds(1));
  EXPECT_EQ(waiting(), 0);
  ASSERT_EQ(machine.process->engine->flushes_held(), 1U);
  machine.process->engine->release_flush();
  cluster.run(base::Duration::milliseconds(10));
  EXPECT_TRUE(outcome.has_value());
  cluster.crash_power(kNode);
  cluster.restart(kNode);
  for (std::uint32_t shard = 1; shard <= kShards; ++shard) {
    EXPECT_EQ(cluster.get(kNode, "k", replica::ReadKind::stale, {}, model::ShardId(shard)),
              std::string(200'000, 'v'));
  }
}

// Otherwise the log, which holds the only copy of what the engine lost, would be dropped.
TEST(ManyShards, AnEngineThatIsReopenedBetweenTheStepsHasNothingOfWhatItGotBefore) {
  constexpr std::uint32_t kShards = 3;
  ClusterOptions options;
  options.nodes = 1;
  options.shards = kShards;
  options.store.log_keep_entries = 0;
  options.store.log_history_bytes = 0;
  options.store.shared.write_behind = 8U << 20;
  Cluster cluster(std::move(options));
  put_in_each(cluster, kShards, "k", 200'000);
  Machine& machine = cluster.machine(kNode);
  const auto log_begins = [&] { return cluster.replica(kNode)->protocol().status().first_index; };
  const model::LogIndex before = log_begins();
  machine.process->store->checkpoint([](const base::Status&) {});
  ASSERT_LT(cluster.replica(kNode)->state_machine().waiting_bytes(), 1000U);
  machine.process->engine->reopen();
  const std::uint64_t checkpoints = machine.process->store->status().checkpoints;
  ASSERT_TRUE(
      cluster.run_until([&] { return machine.process->store->status().checkpoints > checkpoints; },
                        base::Duration::milliseconds(100)));
  EXPECT_EQ(log_begins(), before);
  // After the state is reloaded, the next checkpoint counts.
  cluster.run(base::Duration::seconds(1));
  machine.process->store->checkpoint([](const base::Status&) {});
  cluster.run(base::Duration::seconds(1));
  EXPECT_GT(log_begins(), before);
}

// A deletion that relied on that checkpoint would drop the log of a shard whose state is back.
TEST(ManyShards, ACheckpointFailsWhenTheEngineIsReopenedBeforeIt) {
  ClusterOptions options;
  options.nodes = 1;
  Cluster cluster(std::move(options));
  put_in_each(cluster, 1, "k", 10);
  Process& process = *cluster.machine(kNode).process;
  process.store->checkpoint([](const base::Status&) {});
  std::optional<base::Status> queued;
  process.store->checkpoint([&queued](const base::Status& status) { queued = status; });
  process.engine->reopen();
  ASSERT_TRUE(cluster.run_until([&] { return queued.has_value(); }));
  EXPECT_FALSE(queued->has_value());
}

// Clocks are probed per node, not per shard.
TEST(ManyShards, AsManyQuestionsAboutClocksAsOfOneShard) {
  const auto questions = [](std::uint32_t shards) {
    ClusterOptions options;
    options.shards = shards;
    Cluster cluster(std::move(options));
    cluster.run(base::Duration::seconds(3));
    const std::uint64_t before = cluster.frames(peer::FrameType::read_index_request);
    cluster.run(base::Duration::seconds(2));
    return cluster.frames(peer::FrameType::read_index_request) - before;
  };
  const std::uint64_t of_one = questions(1);
  EXPECT_GT(of_one, 0U);
  // Twenty a second for each ordered pair of nodes at most; leaders are on several nodes now.
  EXPECT_LE(questions(30), 6U * 2 * 20);
}

TEST(ManyShards, TheLogThatTheyKeepHasOneBound) {
  constexpr std::uint32_t kShards = 4;
  constexpr std::size_t kKept = 128U << 10;
  ClusterOptions options;
  options.nodes = 1;
  options.shards = kShards;
  options.store.checkpoint_log_bytes = 16U << 10;
  options.store.housekeeping_interval = base::Duration::milliseconds(50);
  options.store.log_keep_entries = 4;
  options.store.log_history_bytes = 4U << 20;
  options.store.log_keep_bytes = kKept;
  options.store.shared.kept_log = kKept;
  Cluster cluster(std::move(options));
  std::uint64_t most = 0;
  for (int round = 0; round < 60; ++round) {
    put_in_each(cluster, kShards, "k" + std::to_string(round), 2000);
    std::uint64_t pinned = 0;
    for (std::uint32_t shard = 1; shard <= kShards; ++shard) {
      pinned += cluster.machine(kNode).process->log->pinned_bytes(model::ShardId(shard));
    }
    most = std::max(most, pinned);
  }
  EXPECT_GT(most, kKept / 2);
  EXPECT_LT(most, 2 * kKept);  // without the shared limit, each shard would keep that much
}

}  // namespace
}  // namespace ostraka::store::testing
