// Tests the evidence needed to delete a replica, and the adoption of salvaged replicas.
#include "cluster/agent/replica_retention.h"

#include "cluster/agent/replica_adoption.h"
#include "model/shard_id_ranges.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using ::testing::HasSubstr;

constexpr model::NodeId kThisNode{1};

model::ShardBounds keys_between(std::string lower, std::string upper) {
  return {
      .keyspace = model::kPartitionedFirst, .lower = std::move(lower), .upper = std::move(upper)};
}

// Shard 2 ends at "m" and shard 3 begins there. Node 9 holds both.
model::Directory directory_of_two_shards() {
  model::Directory directory;
  directory.keyspaces.emplace_back().id = model::kPartitionedFirst;
  directory.next_keyspace = model::KeyspaceId(model::kPartitionedFirst.value() + 1);
  directory.next_shard = model::ShardId(10);
  const std::vector<model::ReplicaNode> replica_nodes{{model::NodeId(9), model::Incarnation(9)}};
  directory.shards = {{model::ShardId(2), keys_between("", "m"), {}, replica_nodes},
                      {model::ShardId(3), keys_between("m", ""), {}, replica_nodes}};
  return directory;
}

class Retention : public ::testing::Test {
 protected:
  // Node 2 leads; of nodes 2 to 4, the first `current` have caught up.
  void report(std::uint64_t shard, std::uint32_t current) {
    ReceivedShardReport& heard = heard_[model::ShardId(shard)] = {};
    heard.leader = model::NodeId(2);
    for (std::uint32_t i = 0; i < 3; ++i) {
      heard.report.replicas.push_back({model::NodeId(i + 2), true, i < current, true});
    }
  }
  std::string reason() {
    return reason_to_keep(replica_, directory_, kThisNode, [this](model::ShardId shard) {
      return heard_.contains(shard) ? &heard_.at(shard) : nullptr;
    });
  }

  model::Directory directory_ = directory_of_two_shards();
  SurplusReplica replica_{.shard = model::ShardId(2), .bounds = keys_between("", "m")};
  std::map<model::ShardId, ReceivedShardReport> heard_;
};

TEST_F(Retention, NeedsAGroupThatHasCaughtUpAndExcludesThisNode) {
  EXPECT_EQ(reason(), "shard 2 has no leader");
  report(2, 1);
  EXPECT_THAT(reason(), HasSubstr("only 1 of the 3"));
  report(2, 2);
  EXPECT_EQ(reason(), "");
  heard_.begin()->second.report.replicas.push_back({.node = kThisNode});
  EXPECT_THAT(reason(), HasSubstr("still counts this node"));
}

TEST_F(Retention, AReplacedShardWaitsForItsHeir) {
  replica_ = {.shard = model::ShardId(7), .bounds = keys_between("p", "")};
  report(2, 3);
  EXPECT_EQ(reason(), "shard 3 has no leader");
  report(3, 3);
  EXPECT_EQ(reason(), "");
  directory_.shards.pop_back();
  EXPECT_THAT(reason(), HasSubstr("no shard for its keys"));
}

TEST_F(Retention, ASalvagedReplicaWaitsUntilAllItsKeysAreServed) {
  replica_ = {.shard = model::ShardId(7), .bounds = keys_between("", ""), .is_salvaged = true};
  report(2, 3);
  EXPECT_EQ(reason(), "shard 3 has no leader");
  report(3, 3);
  EXPECT_EQ(reason(), "");
}

TEST_F(Retention, ADroppedKeyspaceIsNotTheSameAsAnUnknownOne) {
  directory_.keyspaces.clear();
  directory_.shards.clear();
  EXPECT_EQ(reason(), "");
  replica_.is_salvaged = true;
  EXPECT_THAT(reason(), HasSubstr("does not know its keyspace"));
  replica_.was_listed = true;
  EXPECT_EQ(reason(), "");
}

TEST_F(Retention, AReplicaWithoutKeysNeedsNoEvidenceButAnUnreadableOneDoes) {
  replica_.is_absorbed = true;
  EXPECT_EQ(reason(), "");
  replica_ = {.shard = model::ShardId(2)};
  EXPECT_EQ(reason(), "");
  replica_.is_open = false;
  EXPECT_EQ(reason(), "shard 2 has no leader");
}

class AdoptReplicas : public ::testing::Test {
 protected:
  // Returns the resulting shards, with a star on this node's; "" if nothing is adopted.
  std::string adopt(std::uint64_t shard, const model::ShardBounds& bounds) {
    const model::ReplicaNode self{kThisNode, model::Incarnation(1)};
    const std::vector<model::Member> members{{self.node, self.incarnation, "n1", "n1:7"}};
    model::Directory stored = directory_;
    const DirectoryChange change =
        adopt_replicas(directory_, {{model::ShardId(shard), bounds}}, self, members);
    for (const auto& [key, value] : change.records()) {
      EXPECT_TRUE(codec::replace_record(key, value, stored).has_value());
    }
    EXPECT_EQ(stored.shards, directory_.shards);
    std::string text;
    for (const model::ShardRecord& record : directory_.shards) {
      text += std::to_string(record.id.value()) + "[" + record.bounds.lower + "," +
              record.bounds.upper + (record.replica_nodes.front() == self ? ")* " : ") ");
    }
    return change.empty() ? std::string() : text;
  }

  model::Directory directory_ = directory_of_two_shards();
};

TEST_F(AdoptReplicas, AReplicaThatMissedASplitTakesBothShards) {
  EXPECT_EQ(adopt(2, keys_between("", "")), "2[,)* ");
  ASSERT_EQ(directory_.recoveries.size(), 1U);
  EXPECT_EQ(directory_.recoveries.front().successor, model::ShardId(10));
}

TEST_F(AdoptReplicas, WhatTheReplicaDoesNotCoverStaysOpenForOthers) {
  EXPECT_EQ(adopt(5, keys_between("d", "g")), "2[,d) 5[d,g)* 10[g,m) 3[m,) ");
  EXPECT_EQ(adopt(6, keys_between("g", "m")), "2[,d) 5[d,g)* 6[g,m)* 3[m,) ");
}

TEST_F(AdoptReplicas, NothingThatAMemberHoldsIsReplaced) {
  ASSERT_EQ(adopt(3, keys_between("m", "")), "2[,m) 3[m,)* ");
  EXPECT_EQ(adopt(2, keys_between("", "")), "");
  EXPECT_EQ(adopt(3, keys_between("", "m")), "") << "its identifier names another shard";
}

class ReserveShards : public ::testing::Test {
 protected:
  static SalvagedReplica ready(std::uint64_t number, std::string lower, std::string upper) {
    return {.shard = model::with_shared_storage(model::ShardId(number)),
            .bounds = keys_between(std::move(lower), std::move(upper))};
  }
  static SalvagedReplica waiting(std::uint64_t number, std::string lower, std::string upper) {
    SalvagedReplica replica = ready(number, std::move(lower), std::move(upper));
    replica.is_complete = false;
    return replica;
  }
  // Stores the member's change, and returns the number of replicas that it has adopted.
  std::size_t offer(std::size_t member, const std::vector<SalvagedReplica>& replicas) {
    const model::ReplicaNode self{members_[member].id, members_[member].incarnation};
    const std::size_t before = directory_.recoveries.size();
    model::Directory next = directory_;
    const DirectoryChange change = adopt_replicas(next, replicas, self, members_);
    for (const auto& [key, value] : change.records()) {
      EXPECT_TRUE(codec::replace_record(key, value, directory_).has_value());
    }
    EXPECT_EQ(directory_.shards, next.shards);
    EXPECT_TRUE(adopt_replicas(next, replicas, self, members_).empty());
    return directory_.recoveries.size() - before;
  }

  model::Directory directory_ = directory_of_two_shards();
  std::vector<model::Member> members_{{model::NodeId(1), model::Incarnation(1), "n1", "n1:7"},
                                      {model::NodeId(2), model::Incarnation(3), "n2", "n2:7"}};
};

TEST_F(ReserveShards, OnlyTheKeysOfAWaitingReplicaAreReserved) {
  EXPECT_EQ(offer(0, {waiting(4, "", "m")}), 0U);
  EXPECT_EQ(offer(1, {waiting(4, "", "m")}), 0U);
  EXPECT_EQ(offer(1, {ready(4, "", "m")}), 0U);
  EXPECT_EQ(offer(1, {ready(5, "m", "")}), 1U);
  EXPECT_EQ(offer(0, {ready(4, "", "m")}), 1U);
}

TEST_F(ReserveShards, AnAdoptionReleasesWhatTheNodeLacksAndKeepsWhatStillWaits) {
  EXPECT_EQ(offer(0, {waiting(5, "d", "m")}), 0U);
  EXPECT_EQ(offer(0, {ready(5, "d", "g"), waiting(6, "g", "m")}), 1U);
  EXPECT_EQ(offer(1, {ready(6, "g", "m")}), 0U);
  EXPECT_EQ(offer(1, {ready(4, "", "d")}), 1U);
}

TEST_F(ReserveShards, RemovingTheMemberEndsItsReservation) {
  EXPECT_EQ(offer(1, {waiting(4, "", "m")}), 0U);
  EXPECT_EQ(offer(0, {ready(4, "", "m")}), 0U);
  members_.pop_back();
  EXPECT_EQ(offer(0, {ready(4, "", "m")}), 1U);
}

}  // namespace
}  // namespace ostraka::cluster
