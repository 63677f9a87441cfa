// Tests the control plane with many nodes. The tests whose names begin with DISABLED_ take minutes;
// `scripts/test --full` runs them.
#include "node/tests/fixtures/regions_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;

class LargeCluster : public RegionsTest {
 protected:
  struct IdleCost {
    double events = 0;  // timers and deliveries of one node in one second
    double bytes = 0;
    double cpu_microseconds = 0;
  };

  void begin_with(std::size_t nodes, std::size_t shards) {
    std::string zones;
    for (std::size_t i = 0; i < nodes; ++i) {
      zones += static_cast<char>('a' + i % 3);
    }
    begin(zones, 2);
    constexpr std::size_t kPerKeyspace = 2'500;
    for (std::size_t made = 0; made < shards; made += kPerKeyspace) {
      use_keyspace(R"("shards":)" + std::to_string(std::min(shards - made, kPerKeyspace)),
                   17 + static_cast<int>(made / kPerKeyspace));
      ASSERT_TRUE(run_until([this] { return is_replicated(); }, Duration::seconds(300)));
    }
  }

  // Whether every shard has one leader, and three replicas on running nodes.
  bool is_replicated() {
    wait(Duration::seconds(1));
    std::size_t replicas = 0;
    std::size_t leaders = 0;
    for (std::size_t i = 0; i < zones_.size(); ++i) {
      replicas += pieces(i).size();
      leaders += led(i);
    }
    return leaders == directory().shards.size() && replicas == 3 * leaders;
  }

  IdleCost idle_cost() {
    constexpr int kSeconds = 30;
    wait(Duration::seconds(kSeconds));
    const std::uint64_t steps = scheduler_.steps();
    const std::uint64_t bytes = fabric_.delivered_bytes();
    const std::clock_t cpu = std::clock();
    wait(Duration::seconds(kSeconds));
    const double shares = static_cast<double>(zones_.size()) * kSeconds;
    return {.events = static_cast<double>(scheduler_.steps() - steps) / shares,
            .bytes = static_cast<double>(fabric_.delivered_bytes() - bytes) / shares,
            .cpu_microseconds = static_cast<double>(std::clock() - cpu) / shares};
  }

  void print_idle_cost() {
    const IdleCost cost = idle_cost();
    std::printf(
        "%zu nodes, %zu shards; an idle node per second: %.0f events, %.0f bytes, %.0f us of CPU\n",
        zones_.size(), directory().shards.size(), cost.events, cost.bytes, cost.cpu_microseconds);
    EXPECT_LT(cost.bytes, kIdleBytesMax);
  }

  // Loses the controller for good, restarts a node and cuts off another, and then checks all keys.
  void survive_faults() {
    constexpr int kKeys = 500;
    const std::size_t lost = leader().value();
    const std::size_t client = zones_.size() - 1;
    ASSERT_THAT(pipeline(client, numbered("SET", 0, kKeys, " kept")), Each("OK"));
    machines_[lost]->network->vanish();
    lose_power(lost);
    wait(Duration::seconds(2));
    lose_power(client - 1);
    start(client - 1, options_of(client - 1));
    isolate(client - 2);
    wait(Duration::seconds(5));
    fabric_.heal_all();
    ASSERT_TRUE(run_until([this] { return is_replicated(); }, Duration::seconds(600)))
        << ask(client, "GET", "nodes");
    EXPECT_THAT(pipeline(client, numbered("GET", 0, kKeys)), Each("kept"));
    EXPECT_TRUE(run_until([this] { return zones_of(model::kMetaShard) == "abc"; }));
  }

  static constexpr double kIdleBytesMax = 8'000;
};

TEST_F(LargeCluster, TwelveNodesRepairThemselvesAfterFaults) {
  begin_with(12, 36);
  survive_faults();
}

TEST_F(LargeCluster, DISABLED_IdleCostOfTenNodes) {
  begin_with(10, 1'000);
  print_idle_cost();
}

TEST_F(LargeCluster, DISABLED_AHundredNodesWithTenThousandShards) {
  begin_with(100, 10'000);
  print_idle_cost();
  survive_faults();
}

}  // namespace
}  // namespace ostraka::node::testing
