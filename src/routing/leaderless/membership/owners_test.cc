// Tests partition ownership, and how the ring follows membership changes.
#include "routing/leaderless/membership/owners.h"

#include "routing/leaderless/repair/merkle_tree.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::leaderless {
namespace {

using model::NodeId;

class LeaderlessRing : public ::testing::Test {
 protected:
  void found(std::uint32_t nodes) {
    for (std::uint32_t id = 1; id <= nodes; ++id) {
      members_.push_back({.step = {.node = NodeId(id)}});
    }
    layout_ = settled(plan());
  }
  [[nodiscard]] Layout plan() const { return plan_layout(layout_, members_, keyspace_); }
  [[nodiscard]] std::map<NodeId, std::uint32_t> shares() const {
    std::map<NodeId, std::uint32_t> counts;
    const Owners owners(layout_);
    for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
      for (const NodeId owner : owners.now(partition)) {
        ++counts[owner];
      }
    }
    return counts;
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

TEST_F(LeaderlessRing, NodesHaveAboutEqualSharesAndANewOneTakesOnlyItsOwn) {
  found(6);
  for (const auto& [node, count] : shares()) {
    EXPECT_NEAR(count, 512, 64) << node.value();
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

TEST_F(LeaderlessRing, ANodeOfTwiceTheWeightOwnsAboutTwiceAsMuch) {
  keyspace_.replicas = 1;
  found(3);
  members_.front().step.weight = 2;
  layout_ = settled(plan());
  EXPECT_NEAR(shares().at(NodeId(1)), 512, 64);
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
