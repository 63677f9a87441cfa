// Tests when the shards allow a member to be removed.
#include "cluster/membership/removal_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

// Node 3 is to be removed from a cluster of five, of which node 4 is lost.
class RemovalGuard : public ::testing::Test {
 protected:
  void describe(std::uint8_t replicas, std::initializer_list<std::uint32_t> voters) {
    directory_.keyspaces.emplace_back().replicas = replicas;
    directory_.shards.emplace_back();
    cluster_info_.shards.emplace_back().leader = model::NodeId(*voters.begin());
    for (std::uint32_t id = 1; id <= 5; ++id) {
      cluster_info_.nodes.push_back({.id = model::NodeId(id)});
    }
    for (const std::uint32_t id : voters) {
      list(id);
      cluster_info_.shards[0].replicas.push_back({.node = model::NodeId(id)});
    }
  }
  // Assigns the directory's last shard to the node.
  void list(std::uint32_t id) {
    directory_.shards.back().replica_nodes.emplace_back().node = model::NodeId(id);
  }
  [[nodiscard]] std::string objection() const {
    model::Member member;
    member.id = model::NodeId(3);
    return removal_rejection_reason(member, directory_, cluster_info_, {model::NodeId(4)}, {});
  }

  model::Directory directory_;
  placement::ClusterInfo cluster_info_;
};

TEST_F(RemovalGuard, AllowsTwoOfFiveVotersToGo) {
  describe(5, {1, 2, 3, 4, 5});
  EXPECT_EQ(objection(), "");
}

TEST_F(RemovalGuard, KeepsAMajorityInBothHalvesOfAJointConfiguration) {
  describe(3, {1, 2, 3, 4, 5});
  EXPECT_THAT(objection(), ::testing::HasSubstr("are changing"));
}

TEST_F(RemovalGuard, CountsALostLearnerAsAVoterSinceItMayHaveBeenPromoted) {
  describe(3, {1, 2, 3});
  ASSERT_EQ(objection(), "");
  cluster_info_.shards[0].replicas.push_back({.node = model::NodeId(4), .voter = false});
  EXPECT_THAT(objection(), ::testing::HasSubstr("may be changing"));
}

// Node 2 may lag, and node 1 may have discarded what node 2 lacks.
TEST_F(RemovalGuard, KeepsAMajorityOfFullReplicas) {
  describe(3, {2, 1, 3});
  std::vector<placement::ReplicaInfo>& replicas = cluster_info_.shards[0].replicas;
  replicas[1].log_only = true;
  EXPECT_THAT(objection(), ::testing::HasSubstr("may be the only full replica"));
  std::swap(replicas[1].log_only, replicas[2].log_only);
  EXPECT_EQ(objection(), "") << "the log-only replica itself may go";
}

// A whole replica move fits between two reports that reach the controller.
TEST_F(RemovalGuard, CountsAReplicaThatOnlyTheDirectoryLists) {
  describe(3, {1, 2, 4});
  ASSERT_EQ(objection(), "");
  list(3);
  EXPECT_THAT(objection(), ::testing::HasSubstr("may be changing"));
}

TEST_F(RemovalGuard, CountsAReplicaThatOnlyTheLeaderReports) {
  describe(3, {1, 3, 4});
  directory_.shards[0].replica_nodes.clear();
  EXPECT_THAT(objection(), ::testing::HasSubstr("not a majority"));
}

// The child keeps the voters that its parent had at the split.
TEST_F(RemovalGuard, CountsTheReplicasOfAnUnconfirmedSplit) {
  describe(3, {1, 2, 4});
  directory_.shards.emplace_back().expected = true;
  directory_.shards.back().id = model::ShardId(9);
  list(3);
  EXPECT_THAT(objection(), ::testing::HasSubstr("may be changing"));
}

TEST_F(RemovalGuard, DoesNotGuessTheVotersOfAShardWithoutALeader) {
  describe(5, {1, 2, 3, 4, 5});
  cluster_info_.shards[0].leader = {};
  EXPECT_THAT(objection(), ::testing::HasSubstr("has no leader"));
}

TEST_F(RemovalGuard, KeepsAReplicaThatMayBecomeTheOnlyVoter) {
  describe(1, {1});
  list(3);
  EXPECT_THAT(objection(), ::testing::HasSubstr("about to hold the only replica"));
}

// Node 4 has been silent for a short time and holds a replica of a primary-backup shard.
class RemovalOfASilentReplicaNode : public RemovalGuard {
 protected:
  [[nodiscard]] std::string objection(const model::Replication& rules, std::uint32_t primary,
                                      std::uint32_t backup,
                                      std::optional<model::Replication> wanted = {}) {
    directory_ = {};
    cluster_info_ = {};
    describe(3, {1, 2, 4});
    directory_.keyspaces[0].replication = wanted.value_or(rules);
    directory_.shards[0].primary_config = {std::make_shared<const model::PrimaryConfig>(
        model::PrimaryConfig{.primary = model::NodeId(primary),
                             .backups = {model::NodeId(backup)},
                             .rules = rules})};
    model::Member member;
    member.id = model::NodeId(4);
    return removal_rejection_reason(member, directory_, cluster_info_, {member.id}, {});
  }
};

// Its request to continue alone may be in the meta shard's log already.
TEST_F(RemovalOfASilentReplicaNode, WaitsUntilTheShardHasGoneOnWithoutIt) {
  const model::Replication chain{.kind = model::ReplicationKind::chain};
  EXPECT_THAT(objection(chain, 4, 1), ::testing::HasSubstr("in-sync replica"));
  EXPECT_THAT(objection(chain, 1, 4), ::testing::HasSubstr("in-sync replica"));
  EXPECT_EQ(objection(chain, 1, 2), "");
}

TEST_F(RemovalOfASilentReplicaNode, DoesNotWaitInAModeInWhichNoReplicaContinuesAlone) {
  const model::Replication protection{.kind = model::ReplicationKind::primary_backup,
                                      .mode = model::BackupMode::protection};
  EXPECT_EQ(objection(protection, 1, 4), "");
  model::Replication wanted = protection;
  wanted.mode = model::BackupMode::availability;
  EXPECT_THAT(objection(protection, 1, 4, wanted), ::testing::HasSubstr("in-sync replica"));
}

}  // namespace
}  // namespace ostraka::cluster
