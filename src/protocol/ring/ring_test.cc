// Tests of the ring: ownership by table, key movement and balance over random histories.
#include "protocol/ring/ring.h"

#include "base/hash.h"
#include "base/prng.h"
#include "base/testing/seeds_test.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::protocol::ring {
namespace {

using model::NodeId;
using Change = std::pair<NodeId, std::uint32_t>;

constexpr std::uint64_t kLast = std::numeric_limits<std::uint64_t>::max();

Ring ring_of(std::uint32_t nodes) {
  Ring ring;
  for (std::uint32_t i = 1; i <= nodes; ++i) {
    ring.set_weight(NodeId{i}, 1);
  }
  return ring;
}

// The highest ratio of a node's share to its fair share.
double worst_of(const Ring& ring) {
  double total = 0;
  for (const auto& [node, weight] : ring.weights()) {
    total += weight;
  }
  double worst = 0;
  for (const auto& [node, share] : ring.shares()) {
    const double due = ring.weights().at(node) / total;
    worst = std::max(worst, static_cast<double>(share) / static_cast<double>(1ULL << 56) / due);
  }
  return worst;
}

// The fraction of the ring that changed owner; every such range must move to or from `node`. The
// result is exact, because ownership is constant between adjacent tokens of either ring.
double moved(const Ring& before, const Ring& after, NodeId node) {
  std::vector<std::uint64_t> ends;
  for (const Ring* ring : {&before, &after}) {
    for (const Token& token : ring->tokens()) {
      ends.push_back(token.position);
    }
  }
  std::ranges::sort(ends);
  double sum = 0;
  std::uint64_t begin = ends.back();
  for (const std::uint64_t end : ends) {
    const NodeId was = before.owner(end);
    const NodeId is = after.owner(end);
    if (was != is) {
      EXPECT_TRUE(was == node || is == node) << was.value() << " to " << is.value();
      sum += static_cast<double>(end - begin) / 0x1p64;
    }
    begin = end;
  }
  return sum;
}

std::vector<Change> history_of(std::uint64_t seed, std::uint32_t weight_max) {
  base::Prng prng(seed);
  std::vector<Change> changes;
  for (int i = 0; i < 25; ++i) {
    const NodeId node{static_cast<std::uint32_t>(prng.between(1, 12))};
    changes.emplace_back(node, prng.chance(1, 3) ? 0 : prng.between(1, weight_max));
  }
  return changes;
}

TEST(Ring, OwnerIsTheFirstTokenClockwise) {
  Ring ring(2);
  EXPECT_TRUE(ring.owner(7).is_none());
  EXPECT_TRUE(ring.preference(7, 3).empty());
  ring.set_weight(NodeId{1}, 1);
  ring.set_weight(NodeId{2}, 1);
  ASSERT_EQ(ring.tokens().size(), 4U);
  const std::vector<Token>& tokens = ring.tokens();
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    EXPECT_EQ(ring.owner(tokens[i].position), tokens[i].node);
    EXPECT_EQ(ring.owner(tokens[i].position + 1), tokens[(i + 1) % tokens.size()].node);
  }
  EXPECT_EQ(ring.owner(0), tokens.front().node);
  EXPECT_EQ(ring.owner(kLast), tokens.front().node);  // wraps around after the last token
}

TEST(Ring, OneNodeOwnsEverything) {
  Ring ring(1);
  ring.set_weight(NodeId{9}, 1);
  EXPECT_EQ(ring.owner(0), NodeId{9});
  EXPECT_EQ(ring.owner(kLast), NodeId{9});
  EXPECT_EQ(ring.preference(5, 3), std::vector<NodeId>{NodeId{9}});
  ring.set_weight(NodeId{9}, 0);
  EXPECT_TRUE(ring.tokens().empty());
  EXPECT_TRUE(ring.owner(0).is_none());
}

TEST(Ring, PreferenceIsTheNextDistinctNodes) {
  const Ring ring = ring_of(5);
  for (std::uint64_t key = 0; key < 2000; ++key) {
    const std::uint64_t position = base::hash64(fmt::format("key {}", key));
    const std::vector<NodeId> nodes = ring.preference(position, 3);
    ASSERT_EQ(nodes.size(), 3U);
    EXPECT_EQ(nodes.front(), ring.owner(position));
    EXPECT_EQ(std::set<NodeId>(nodes.begin(), nodes.end()).size(), 3U);
    // Computes the same list token by token.
    std::vector<NodeId> walked;
    for (std::uint64_t at = position; walked.size() < 3;) {
      const auto next = std::ranges::lower_bound(ring.tokens(), at, {}, &Token::position);
      const Token& token = next == ring.tokens().end() ? ring.tokens().front() : *next;
      if (std::ranges::find(walked, token.node) == walked.end()) {
        walked.push_back(token.node);
      }
      at = token.position + 1;
    }
    EXPECT_EQ(nodes, walked);
  }
  EXPECT_EQ(ring.preference(1, 9).size(), 5U);
}

TEST(Ring, TheSameHistoryGivesTheSameRing) {
  Ring a;
  Ring b;
  for (const auto& [node, weight] : history_of(7, 3)) {
    a.set_weight(node, weight);
    b.set_weight(node, weight);
  }
  EXPECT_EQ(a.tokens(), b.tokens());
}

TEST(Ring, HistoriesKeepItsForm) {
  for (std::uint64_t seed = 1; seed <= base::testing::seeds_tried(20, 5); ++seed) {
    Ring ring;
    for (const auto& [node, weight] : history_of(seed, 3)) {
      ring.set_weight(node, weight);
      const std::vector<Token>& tokens = ring.tokens();
      EXPECT_TRUE(std::ranges::adjacent_find(tokens, std::ranges::greater_equal{},
                                             &Token::position) == tokens.end())
          << "sorted, and no two at one position";
      for (const auto& [each, its_weight] : ring.weights()) {
        EXPECT_EQ(std::ranges::count(tokens, each, &Token::node), its_weight * kTokensPerWeight);
      }
    }
  }
}

TEST(Ring, OnlyTheNodeThatChangesGainsOrLoses) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Ring ring;
    for (const auto& [node, weight] : history_of(seed, 1)) {
      const Ring before = ring;
      ring.set_weight(node, weight);
      if (before.tokens().empty() || ring.tokens().empty()) {
        continue;
      }
      const auto nodes =
          static_cast<double>(std::max(before.weights().size(), ring.weights().size()));
      EXPECT_LE(moved(before, ring, node), 1 / nodes + 0.05) << "seed " << seed;
    }
  }
}

TEST(Ring, NodesThatEnterAreBalanced) {
  Ring ring;
  for (std::uint32_t i = 1; i <= 50; ++i) {
    const Ring before = ring;
    ring.set_weight(NodeId{i}, 1);
    EXPECT_LE(worst_of(ring), 1.02) << i;
    if (i > 1) {
      EXPECT_NEAR(moved(before, ring, NodeId{i}), 1.0 / i, 0.001) << i;
    }
  }
}

// After nodes have left, a small ring occasionally exceeds 10 % slightly.
TEST(Ring, HistoriesStayBalanced) {
  int beyond = 0;
  for (std::uint64_t seed = 1; seed <= base::testing::seeds_tried(100, 5); ++seed) {
    Ring ring;
    for (const auto& [node, weight] : history_of(seed, 1)) {
      ring.set_weight(node, weight);
      ASSERT_LE(worst_of(ring), 1.12) << "seed " << seed;
      beyond += worst_of(ring) > 1.1 ? 1 : 0;
    }
  }
  EXPECT_LE(beyond, 5) << "of 2,500";
}

TEST(Ring, WeightsAreRespected) {
  Ring ring;
  ring.set_weight(NodeId{1}, 1);
  ring.set_weight(NodeId{2}, 2);
  ring.set_weight(NodeId{3}, 5);
  EXPECT_LE(worst_of(ring), 1.02);
  ring.set_weight(NodeId{1}, 4);
  EXPECT_LE(worst_of(ring), 1.02);
  ring.set_weight(NodeId{3}, 1);
  EXPECT_LE(worst_of(ring), 1.1);
}

// With real keys, the hash adds its own variance to that of the ranges.
TEST(Ring, KeysAreSpread) {
  const Ring ring = ring_of(10);
  constexpr int kKeys = 200'000;
  std::map<NodeId, int> keys;
  for (int i = 0; i < kKeys; ++i) {
    ++keys[ring.owner(base::hash64(fmt::format("user:{}", i)))];
  }
  for (const auto& [node, count] : keys) {
    EXPECT_LE(count, 1.1 * kKeys / 10) << node.value();
  }
}

}  // namespace
}  // namespace ostraka::protocol::ring
