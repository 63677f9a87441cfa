// Tests partition ownership, and how the ring follows membership changes.
#include "routing/leaderless/membership/owners.h"

#include "base/hash.h"
#include "base/prng.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::leaderless {
namespace {

using model::NodeId;

class LeaderlessRing : public ::testing::Test {
 protected:
  LeaderlessRing() { layout_.is_balanced = true; }

  void found(std::uint32_t nodes) {
    for (std::uint32_t id = 1; id <= nodes; ++id) {
      members_.push_back({.step = {.node = NodeId(id)}});
    }
    layout_ = settled(plan());
  }
  [[nodiscard]] Layout plan() const { return plan_layout(layout_, members_, keyspace_); }
  [[nodiscard]] std::map<NodeId, std::size_t> shares() const {
    return Owners(layout_).partitions_by_node();
  }
  [[nodiscard]] bool has_all(std::uint32_t node, const std::set<NodeId>& taken_from) const {
    const Definition definition{.id = {}, .read_quorum = 2, .write_quorum = 2, .layout = layout_};
    return is_filled(definition, Owners(layout_), NodeId(node), taken_from);
  }
  void give_up(std::size_t index) {
    members_[index].is_live = false;
    members_[index].is_declared_dead = true;
  }

  model::KeyspaceRecord keyspace_;
  std::vector<Candidate> members_;
  Layout layout_;
};

TEST_F(LeaderlessRing, NodesHaveEqualSharesAndANewOneTakesOnlyItsOwn) {
  found(6);
  for (const auto& [node, count] : shares()) {
    EXPECT_EQ(count, 512U) << node.value();
  }
  EXPECT_EQ(plan(), layout_);
  members_.push_back({.step = {.node = NodeId(7)}});
  const Layout changing = plan();
  EXPECT_EQ(changing.epoch, layout_.epoch + 1);
  EXPECT_EQ(decode_layout(encode(changing)).value_or(Layout()), changing);
  const Owners owners(changing);
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    for (const NodeId owner : owners.next(partition)) {
      EXPECT_TRUE(owner == NodeId(7) || is_among(owners.now(partition), owner));
    }
  }
}

// The hash is that of the owners that the releases without balanced layouts compute.
TEST_F(LeaderlessRing, ALayoutOfTheFirstFormatKeepsItsOwners) {
  layout_ = {};
  keyspace_.spread = {"zone"};
  found(7);
  for (Candidate& member : members_) {
    member.step.weight = 1 + member.step.node.value() % 2;
    member.step.labels["zone"] = std::to_string(member.step.node.value() % 3);
  }
  members_.erase(members_.begin());
  const std::string bytes = encode(plan());
  EXPECT_EQ(bytes.front(), 1);
  const Owners owners(decode_layout(bytes).value());
  std::string all;
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    for (const Nodes nodes : {owners.now(partition), owners.next(partition)}) {
      for (const NodeId node : nodes) {
        all += std::to_string(node.value());
      }
    }
  }
  EXPECT_EQ(base::hash64(all), 0x831686a0a99425f0U);
}

TEST_F(LeaderlessRing, AnInvalidPartitionTableIsRejected) {
  found(4);
  members_.push_back({.step = {.node = NodeId(5)}});
  const auto is_read = [this](const auto& damage) {
    Layout layout = plan();
    damage(layout);
    return decode_layout(encode(layout)).has_value();
  };
  EXPECT_TRUE(is_read([](Layout&) {}));
  EXPECT_FALSE(is_read([](Layout& layout) { layout.now.owners.pop_back(); }));
  EXPECT_FALSE(is_read([](Layout& layout) { layout.now.owners.back() = NodeId(5); }));
  EXPECT_FALSE(is_read([](Layout& layout) { layout.next.owners[5] = layout.next.owners[3]; }));
  EXPECT_FALSE(is_read([](Layout& layout) { layout.now.steps = 99; }));
}

TEST_F(LeaderlessRing, APlannedChangeIsStableAndCanBeWithdrawn) {
  found(6);
  const Layout before = layout_;
  keyspace_.replicas = 4;
  layout_ = plan();
  EXPECT_EQ(plan(), layout_);
  keyspace_.replicas = 3;
  EXPECT_EQ(plan().next, before.now);
}

// Rings of every size from 3 to 30 nodes, with random identifiers.
class RingBalance : public LeaderlessRing {
 protected:
  static constexpr std::size_t kNodesMin = 3;
  static constexpr std::size_t kNodesMax = 30;

  NodeId add_node(std::uint32_t weight = 1) {
    last_id_ += 1 + static_cast<std::uint32_t>(prng_.below(50));
    members_.push_back({.step = {.node = NodeId(last_id_), .weight = weight}});
    return NodeId(last_id_);
  }
  void create() {
    layout_ = {};
    layout_.is_balanced = true;
    layout_ = settled(plan());
  }
  // A node cannot own a partition twice, so its part of the replicas is at most 1 / width.
  void expect_balance() const {
    std::vector<RingStep> nodes;
    double weights = 0;
    for (const Candidate& member : members_) {
      nodes.push_back(member.step);
      weights += member.step.weight;
    }
    std::ranges::sort(nodes, std::greater(), &RingStep::weight);
    auto left = static_cast<double>(layout_.now.owners.size());
    for (const RingStep& node : nodes) {
      const double fair = std::min<double>(kPartitions, left * node.weight / weights);
      const auto owned = static_cast<double>(std::ranges::count(layout_.now.owners, node.node));
      EXPECT_LE(owned, 1.1 * fair) << nodes.size() << " nodes, weight " << node.weight;
      left -= fair;
      weights -= node.weight;
    }
  }
  // Completes the planned change. Returns how many partitions each node has gained.
  std::map<NodeId, std::size_t> change() {
    const Layout changing = plan();
    EXPECT_EQ(decode_layout(encode(changing)).value_or(Layout()), changing);
    const Owners owners(changing);
    std::map<NodeId, std::size_t> gains;
    for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
      for (const NodeId owner : owners.next(partition)) {
        if (!is_among(owners.now(partition), owner)) {
          ++gains[owner];
        }
      }
    }
    layout_ = settled(changing);
    expect_balance();
    return gains;
  }
  [[nodiscard]] double part_moved(const std::map<NodeId, std::size_t>& gains) const {
    std::size_t moved = 0;
    for (const auto& [node, count] : gains) {
      moved += count;
    }
    return static_cast<double>(moved) / static_cast<double>(layout_.now.owners.size());
  }
  void grow_and_shrink() {
    while (members_.size() < kNodesMin) {
      add_node();
    }
    create();
    while (members_.size() < kNodesMax) {
      const NodeId added = add_node();
      const auto gains = change();
      EXPECT_LE(part_moved(gains), 1 / static_cast<double>(members_.size()) + 0.05);
      EXPECT_TRUE(gains.size() == 1 && gains.contains(added)) << members_.size();
    }
    while (members_.size() > kNodesMin) {
      const auto size = static_cast<double>(members_.size());
      members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(prng_.below(members_.size())));
      EXPECT_LE(part_moved(change()), 1 / size + 0.05) << size;
    }
  }

  base::Prng prng_{1};
  std::uint32_t last_id_ = 0;
};

TEST_F(RingBalance, NoNodeOfANewKeyspaceHasATenthMoreThanTheMean) {
  for (add_node(), add_node(); members_.size() < kNodesMax;) {
    add_node();
    for (const int replicas : {1, 3}) {
      keyspace_.replicas = static_cast<std::uint8_t>(replicas);
      create();
      expect_balance();
    }
  }
}

TEST_F(RingBalance, SharesFollowTheWeights) {
  for (add_node(kWeightMax), add_node(); members_.size() < kNodesMax;) {
    add_node(1 + static_cast<std::uint32_t>(prng_.below(4)));
    create();
    expect_balance();
  }
}

TEST_F(RingBalance, JoinsAndRemovalsKeepTheBalanceAndMoveLittle) { grow_and_shrink(); }

TEST_F(RingBalance, JoinsAndRemovalsKeepTheBalanceOfSingleReplicas) {
  keyspace_.replicas = 1;
  grow_and_shrink();
}

TEST_F(RingBalance, ZonesOfEqualSizeAreBalanced) {
  keyspace_.spread = {"zone"};
  while (members_.size() < kNodesMax) {
    for (const char* const zone : {"a", "b", "c"}) {
      add_node();
      members_.back().step.labels["zone"] = zone;
    }
    if (layout_.steps.empty()) {
      create();
    } else {
      change();
    }
    const Owners owners(layout_);
    for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
      std::set<std::string_view> zones;
      for (const NodeId owner : owners.now(partition)) {
        zones.insert(owners.zone_of(owner));
      }
      ASSERT_EQ(zones.size(), 3U);
    }
  }
}

TEST_F(RingBalance, AnotherReplicationFactorCopiesOnlyTheNewReplicas) {
  while (members_.size() < 10) {
    add_node();
  }
  create();
  keyspace_.replicas = 5;
  EXPECT_LE(part_moved(change()), 2.0 / 5 + 0.01);
  keyspace_.replicas = 3;
  EXPECT_LE(part_moved(change()), 0.01);
}

TEST_F(LeaderlessRing, NewQuorumsAreInForceOnlyAfterEveryOwnerHasRepaired) {
  keyspace_.replication = {.read_quorum = 2, .write_quorum = 2};
  found(3);
  const Layout before = layout_ = with_own_quorums(layout_, keyspace_.replication);
  const auto definition = [this] {
    keyspace_.ring = encode(layout_);
    return parse_definition(keyspace_).value_or(Definition());
  };
  keyspace_.replication = {.read_quorum = 1, .write_quorum = 3};
  EXPECT_EQ(definition().reads().next, 2U) << "the epoch has not changed";
  layout_ = plan();
  EXPECT_EQ(layout_.epoch, before.epoch + 1);
  EXPECT_EQ(definition().layout, layout_);
  EXPECT_EQ(definition().reads().now, 2U);
  EXPECT_EQ(definition().writes().next, 3U);
  EXPECT_FALSE(has_all(1, {NodeId(2)}));
  EXPECT_TRUE(has_all(1, {NodeId(2), NodeId(3)}));
  layout_ = settled(layout_);
  EXPECT_EQ(definition().read_quorum, 1);
  EXPECT_EQ(plan(), layout_);

  keyspace_.replication.write_quorum = 2;
  layout_ = plan();
  EXPECT_TRUE(layout_.is_changing());
  EXPECT_TRUE(has_all(1, {})) << "a lower write quorum waits for nobody";
}

TEST_F(LeaderlessRing, ReplicasAreInDifferentZones) {
  keyspace_.spread = {"zone"};
  found(7);
  for (Candidate& member : members_) {
    member.step.labels["zone"] = std::to_string(member.step.node.value() % 3);
  }
  const Owners owners(settled(plan()));
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    std::set<std::string_view> zones;
    for (const NodeId owner : owners.now(partition)) {
      zones.insert(owners.zone_of(owner));
    }
    EXPECT_EQ(zones.size(), 3U);
  }
}

TEST_F(LeaderlessRing, ReplicasAreOnDifferentHostsByDefault) {
  found(6);
  for (Candidate& member : members_) {
    member.step.labels["host"] = std::to_string(member.step.node.value() % 3);
  }
  const Owners owners(settled(plan()));
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    std::set<std::uint32_t> hosts;
    for (const NodeId owner : owners.now(partition)) {
      hosts.insert(owner.value() % 3);
    }
    ASSERT_EQ(hosts.size(), 3U) << partition;
  }
}

TEST_F(LeaderlessRing, ANodeOfTwiceTheWeightOwnsTwiceAsMuch) {
  keyspace_.replicas = 1;
  found(3);
  members_.front().step.weight = 2;
  layout_ = settled(plan());
  EXPECT_EQ(shares().at(NodeId(1)), 512U);
}

TEST_F(LeaderlessRing, ANodeStaysWhileNobodyCanTakeItsPlace) {
  found(3);
  members_[0].is_draining = true;
  give_up(1);
  EXPECT_EQ(plan(), layout_);
  members_.push_back({.step = {.node = NodeId(4)}});
  layout_ = settled(plan());
  EXPECT_TRUE(shares().contains(NodeId(1)));
  EXPECT_FALSE(shares().contains(NodeId(2)));
}

TEST_F(LeaderlessRing, ANewOwnerWaitsForAllOldOnesButThoseThatAreNoQuorum) {
  found(3);
  members_.push_back({.step = {.node = NodeId(4)}});
  layout_ = plan();
  EXPECT_TRUE(has_all(1, {}));
  EXPECT_FALSE(has_all(4, {NodeId(1), NodeId(2)}));
  give_up(2);
  layout_ = plan();
  EXPECT_TRUE(has_all(4, {NodeId(1), NodeId(2)}));
  give_up(1);
  layout_ = plan();
  EXPECT_FALSE(has_all(4, {NodeId(1)}));
  members_.erase(members_.begin() + 2);
  layout_ = plan();
  EXPECT_TRUE(has_all(4, {NodeId(1)}));
}

TEST_F(LeaderlessRing, RemainingOwnersCatchUpWhenTheReplicationFactorFalls) {
  keyspace_.replicas = 5;
  found(5);
  keyspace_.replicas = 3;
  layout_ = plan();
  EXPECT_FALSE(has_all(1, {}));
  EXPECT_TRUE(has_all(1, {NodeId(2), NodeId(3), NodeId(4), NodeId(5)}));
}

}  // namespace
}  // namespace ostraka::leaderless
