// Tests that stale reads are routed to replicas according to the keyspace's read policy.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <numeric>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::node::testing {
namespace {

using Shares = std::array<std::uint64_t, 3>;

class ReadSpreadTest : public KeyspacesTest {
 protected:
  static constexpr model::ShardId kOrders{2};

  void start_with(const std::string& reads) {
    start_cluster();
    ASSERT_TRUE(run_until(
        [this] { return replica(0)->cluster_version() >= model::kClusterVersionRecovery; }));
    create(R"("name":"orders","database":17,"partition":"range","split_ops":0)");
    fill(17, 10);
    alter(reads);
  }

  void alter(const std::string& reads) {
    const std::string answer =
        post(0, "keyspace/alter", R"({"name":"orders","reads":")" + reads + "\"}");
    ASSERT_NE(answer.find(R"("reads":")" + reads), std::string::npos) << answer;
    run_until([] { return false; }, Duration::milliseconds(200));  // the first node's map has it
  }

  Shares answered() {
    Shares counts{};
    for (std::size_t i = 0; i < counts.size(); ++i) {
      if (machines_[i]->node == nullptr) {
        continue;
      }
      // The leader counts these reads together with its other reads.
      const replica::Counters& replica_counters =
          machines_[i]->node->store()->find(kOrders)->counters();
      counts[i] = replica_counters.local_reads + replica_counters.lease_reads +
                  replica_counters.barrier_reads;
    }
    return counts;
  }

  // Reads through the first node, `at_once` at a time. Returns how many each replica served.
  Shares read(int reads, std::uint64_t source = 1, int at_once = 1) {
    const Shares before = answered();
    Machine& machine = *machines_[0];
    const auto session = machine.node->router()->open_session();
    const auto database = machine.node->router()->database(17);
    for (int i = 0; i < reads; i += at_once) {
      std::vector<std::unique_ptr<IncrementCall>> calls;
      for (int j = 0; j < at_once; ++j) {
        IncrementCall& call = *calls.emplace_back(std::make_unique<IncrementCall>());
        codec::CommandBuilder builder;
        builder.add({.code = codec::OpCode::get, .keyspace = database->keyspace, .key = "key1"});
        call.command = base::Buffer::take(builder.take());
        call.read_only = true;
        call.consistency = {.kind = router::ConsistencyKind::bounded_staleness,
                            .max_staleness = Duration::milliseconds(500),
                            .source = source};
        call.deadline = machine.executor->now() + Duration::seconds(5);
        session->submit(call);
      }
      for (const auto& call : calls) {
        EXPECT_TRUE(run_until([&] { return call->done; }));
        EXPECT_EQ(call->error, base::ErrorCode::cancelled) << "it has an answer";
      }
    }
    Shares shares = answered();
    for (std::size_t i = 0; i < shares.size(); ++i) {
      shares[i] -= before[i];
    }
    return shares;
  }
};

TEST_F(ReadSpreadTest, TheNearestReplicaAnswersByDefault) {
  start_with("round-robin");
  alter("near");
  EXPECT_EQ(read(60), (Shares{60, 0, 0}));
}

TEST_F(ReadSpreadTest, InTurnAndByWeight) {
  start_with("round-robin");
  EXPECT_EQ(read(60), (Shares{20, 20, 20}));
  ASSERT_NE(post(0, "node/change", R"({"name":"n2","labels":{"weight":"4"}})").find(" 200 "),
            std::string::npos);
  alter("weighted");
  EXPECT_EQ(read(60), (Shares{10, 40, 10}));
  // A replica that answers immediately has nothing in flight, and is chosen again.
  alter("weighted-least-connections");
  const Shares weighted = read(120, 1, 12);
  EXPECT_EQ(std::accumulate(weighted.begin(), weighted.end(), std::uint64_t{0}), 120U);
  EXPECT_GT(*std::ranges::min_element(weighted), 0U);
}

TEST_F(ReadSpreadTest, AtRandomByLoadAndByLatencyEachHasItsPart) {
  start_with("random");
  for (const char* policy : {"random", "least-connections", "latency"}) {
    alter(policy);
    const Shares shares = read(300, 1, 6);
    EXPECT_EQ(std::accumulate(shares.begin(), shares.end(), std::uint64_t{0}), 300U) << policy;
    // The latency policy prefers the local replica, and only keeps measuring the others.
    EXPECT_GT(*std::ranges::min_element(shares), std::string_view(policy) == "latency" ? 0U : 40U)
        << policy << ": " << shares[0] << " " << shares[1] << " " << shares[2];
  }
}

TEST_F(ReadSpreadTest, ASourceStaysWithAReplicaAndSourcesAreSpread) {
  start_with("source");
  Shares all{};
  for (std::uint64_t source = 1; source <= 30; ++source) {
    const Shares shares = read(4, source);
    EXPECT_EQ(*std::ranges::max_element(shares), 4U) << source;
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i] += shares[i];
    }
  }
  EXPECT_GT(*std::ranges::min_element(all), 12U);
}

// The node is silent but stays connected. Reads must wait for it only briefly.
TEST_F(ReadSpreadTest, WhoDoesNotAnswerIsLeftOut) {
  start_with("round-robin");
  machines_[2]->crash();
  const base::Instant begin = scheduler_.now();
  const Shares shares = [this] {
    Shares counts{};
    for (int i = 0; i < 30; ++i) {
      const Shares one = read(1);
      counts[0] += one[0];
      counts[1] += one[1];
    }
    return counts;
  }();
  EXPECT_GT(shares[0], 8U);
  // Without skipping, each of the ten reads for the lost replica would take 100 ms.
  EXPECT_LT(scheduler_.now() - begin, Duration::milliseconds(500));
}

}  // namespace
}  // namespace ostraka::node::testing
