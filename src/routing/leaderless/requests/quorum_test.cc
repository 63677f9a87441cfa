// Tests when the replies of a round form a quorum.
#include "routing/leaderless/requests/quorum.h"

#include "routing/leaderless/repair/merkle_tree.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::leaderless {
namespace {

using model::NodeId;
using router::ConsistencyLevel;

// Nodes 1 and 2 are in one zone, and node 3 in another. With `changes`, node 4 replaces node 1.
Quorum quorum_of(ConsistencyLevel level, bool changes = false) {
  std::vector<Candidate> members;
  for (std::uint32_t id = 1; id <= 3; ++id) {
    members.push_back({.step = {.node = NodeId(id), .labels = {{"zone", id < 3 ? "a" : "b"}}}});
  }
  Layout layout = settled(plan_layout({}, members, {}));
  if (changes) {
    members.front().step.node = NodeId(4);
    layout = plan_layout(layout, members, {});
  }
  Quorum quorum;
  quorum.start_round(Owners(layout), kPartitions - 1, level, {2, 2}, NodeId(1));
  return quorum;
}

bool is_enough(Quorum& quorum, std::uint32_t node) {
  quorum.find(NodeId(node))->answer = Answer::given;
  return quorum.status().is_reached;
}

TEST(LeaderlessQuorum, EachLevelCountsItsOwn) {
  Quorum one = quorum_of(ConsistencyLevel::one);
  EXPECT_TRUE(is_enough(one, 3));
  Quorum majority = quorum_of(ConsistencyLevel::quorum);
  EXPECT_FALSE(is_enough(majority, 1));
  EXPECT_TRUE(is_enough(majority, 3));
  Quorum all = quorum_of(ConsistencyLevel::all);
  EXPECT_FALSE(is_enough(all, 1) || is_enough(all, 2));
  EXPECT_TRUE(is_enough(all, 3));
  Quorum near = quorum_of(ConsistencyLevel::local_quorum);
  EXPECT_EQ(near.find(NodeId(3)), nullptr);
  EXPECT_FALSE(is_enough(near, 1));
  EXPECT_TRUE(is_enough(near, 2));
}

TEST(LeaderlessQuorum, OldAndNewOwnersEachHaveTheirs) {
  Quorum quorum = quorum_of(ConsistencyLevel::usual, true);
  EXPECT_FALSE(is_enough(quorum, 1) || is_enough(quorum, 2));
  EXPECT_TRUE(is_enough(quorum, 4));
}

TEST(LeaderlessQuorum, AFallbackReplicaCountsOnlyForAnOwnerThatCannotAnswer) {
  for (const ConsistencyLevel level : {ConsistencyLevel::usual, ConsistencyLevel::quorum}) {
    Quorum quorum = quorum_of(level);
    quorum.add_fallback_replica(NodeId(9));
    quorum.find(NodeId(2))->is_live = false;
    EXPECT_FALSE(is_enough(quorum, 1) || is_enough(quorum, 9));
    quorum.find(NodeId(3))->answer = Answer::refused;
    const QuorumStatus status = quorum.status();
    const bool is_sloppy = level == ConsistencyLevel::usual;
    EXPECT_EQ(status.is_reached, is_sloppy);
    EXPECT_EQ(status.missing, is_sloppy ? 0U : 1U);
    EXPECT_EQ(status.reached.fallback_replicas, is_sloppy ? 1 : 0);
  }
}

}  // namespace
}  // namespace ostraka::leaderless
