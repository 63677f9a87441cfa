// Tests the cost and the order of waking when a node with many quiesced shards restarts or fails.
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>

namespace ostraka::store::testing {
namespace {

using base::Duration;

constexpr std::uint32_t kShards = 50;  // more than wake in one turn
constexpr model::NodeId kAway{3};

class Wake : public ::testing::Test {
 protected:
  Wake() {
    if (!run_until([this] { return unquiesced() == 0; }, Duration::seconds(30))) {
      ADD_FAILURE() << unquiesced() << " are awake";
    }
  }

  static ClusterOptions options() {
    ClusterOptions options;
    options.shards = kShards;
    options.store.sessions.expiry_ms = 3'600'000;
    options.store.replica.quiesce_after = Duration::seconds(10);
    return options;
  }
  // Checks the condition only periodically, because there are many shards.
  bool run_until(const std::function<bool()>& condition, Duration limit) {
    const base::Instant end = cluster_.scheduler().now() + limit;
    while (!condition() && cluster_.scheduler().now() < end) {
      cluster_.run(Duration::milliseconds(20));
    }
    return condition();
  }
  // Counts the replicas of all shards except the meta shard.
  std::uint32_t unquiesced() {
    return count([](const replica::Replica& replica) { return !replica.quiesced(); });
  }
  std::uint32_t led() {
    return count([](const replica::Replica& replica) { return replica.leads(); });
  }
  template <typename Is>
  std::uint32_t count(Is is) {
    std::uint32_t found = 0;
    for (std::uint32_t node = 1; node <= 3; ++node) {
      for (std::uint32_t shard = 2; shard <= kShards; ++shard) {
        const replica::Replica* const replica =
            cluster_.replica(model::NodeId(node), model::ShardId(shard));
        found += replica != nullptr && is(*replica) ? 1 : 0;
      }
    }
    return found;
  }
  std::uint64_t messages() {
    std::uint64_t sent = 0;
    for (std::uint32_t shard = 2; shard <= kShards; ++shard) {
      sent += cluster_.sent(model::ShardId(shard));
    }
    return sent;
  }

  Cluster cluster_{options()};
};

TEST_F(Wake, AfterARestartEachShardHasAFewMessagesAndQuiescesAgain) {
  const std::uint64_t before = messages();
  cluster_.crash(kAway);
  ASSERT_TRUE(
      run_until([this] { return led() == kShards - 1 && unquiesced() == 0; }, Duration::seconds(5)))
      << led() << " are led, " << unquiesced() << " awake";
  cluster_.restart(kAway);
  EXPECT_EQ(cluster_.replica(kAway, model::ShardId(kShards))->quiesced(), true);
  const auto all_follow = [this] {
    return count([](const replica::Replica& replica) { return replica.leader().is_none(); }) == 0;
  };
  ASSERT_TRUE(run_until([&] { return all_follow() && unquiesced() == 0; }, Duration::seconds(5)))
      << unquiesced() << " are awake";
  EXPECT_LT(messages() - before, std::uint64_t{60} * kShards);
}

// The node restarts before its failure is detected, leaving the shards that it led leaderless.
TEST_F(Wake, ALeaderThatIsBackAtOnceIsReplaced) {
  const model::ShardId shard = [this] {
    for (std::uint32_t i = 2;; ++i) {
      if (cluster_.leader(model::ShardId(i)) == kAway) {
        return model::ShardId(i);
      }
    }
  }();
  cluster_.crash_power(kAway);
  cluster_.restart(kAway);
  ASSERT_TRUE(run_until([&] { return !cluster_.leader(shard).is_none(); }, Duration::seconds(3)))
      << cluster_.describe(shard);
  EXPECT_TRUE(run_until([this] { return led() == kShards - 1 && unquiesced() == 0; },
                        Duration::seconds(10)))
      << led() << " are led, " << unquiesced() << " awake";
}

TEST_F(Wake, WhoIsWaitedForComesFirst) {
  constexpr model::ShardId kLast{kShards};
  cluster_.crash_power(kAway);
  cluster_.restart(kAway);
  cluster_.machine(kAway).process->store->wake(kLast);
  cluster_.run(Duration::milliseconds(1));
  EXPECT_FALSE(cluster_.replica(kAway, kLast)->quiesced());
  EXPECT_TRUE(cluster_.replica(kAway, model::ShardId(kShards - 1))->quiesced());
}

}  // namespace
}  // namespace ostraka::store::testing
