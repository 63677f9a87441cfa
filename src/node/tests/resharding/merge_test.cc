// Tests shard merges on whole nodes: manual, automatic, and interrupted between steps.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::node::testing {
namespace {

constexpr model::ShardId kLeft{2};
constexpr model::ShardId kRight{3};
constexpr int kKeys = 10;

class MergeTest : public KeyspacesTest {
 protected:
  [[nodiscard]] Options options() const {
    Options options = KeyspacesTest::member();
    options.merge_after = merge_after_;
    options.engine = engine_;
    if (!keeps_log_) {
      options.store.log_keep_entries = 0;
      options.store.log_history_bytes = 0;
      options.store.log_keep_bytes = 0;
    }
    return options;
  }
  void begin(Duration merge_after = Duration::seconds(600)) {
    merge_after_ = merge_after;
    for (std::size_t i = 0; i < 3; ++i) {
      start(i, options());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::kClusterVersionMerges;
    }));
  }
  void begin_with_two() {
    begin();
    create(R"("name":"o","database":17,"partition":"range","split_at":["key5"])");
    fill(17, kKeys);
  }

  // Retries until it succeeds, because the meta shard may have no leader yet.
  void order(const std::string& path, const std::string& body) {
    std::string answer;
    const auto done = [&answer] { return answer.find(" 200 ") != std::string::npos; };
    ASSERT_TRUE(run_until([&] {
      if (!done()) {
        answer = post(machines_[1]->node != nullptr ? 1 : 0, path, body);
      }
      return done();
    })) << answer;
  }

  replica::Replica* copy(std::size_t index, model::ShardId shard) {
    node::Node* node = machines_[index]->node.get();
    return node == nullptr || node->store() == nullptr ? nullptr : node->store()->find(shard);
  }
  replica::Replica* leading(model::ShardId shard) {
    for (std::size_t i = 0; i < 3; ++i) {
      if (copy(i, shard) != nullptr && copy(i, shard)->leads()) {
        return copy(i, shard);
      }
    }
    return nullptr;
  }
  bool is_frozen() {
    replica::Replica* right = leading(kRight);
    return right != nullptr && right->state_machine().freeze().has_value();
  }
  // Counts the replicas on disk, open or not.
  bool all_have(std::size_t count) {
    for (std::size_t i = 0; i < 3; ++i) {
      if (machines_[i]->node->store()->stored_keyspace_shards().size() != count) {
        return false;
      }
    }
    return true;
  }

  bool has_merged(std::size_t index) {
    const auto& bounds = copy(index, kLeft)->state_machine().bounds();
    return bounds.has_value() && bounds->upper.empty();
  }
  // The crashed node's log has the merge, but no group remains to send it the right shard's freeze.
  std::size_t crash_one_that_cannot_merge_again() {
    begin_with_two();
    order("shard/merge", R"({"shard":2})");
    EXPECT_TRUE(run_until([&] { return has_merged(0) && has_merged(1) && has_merged(2); }));
    std::size_t lost = 0;
    while (copy(lost, kLeft)->leads() || leader() == lost) {
      ++lost;
    }
    machines_[lost]->crash();
    run_until([] { return false; }, Duration::seconds(3));
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != lost) {
        machines_[i]->node->store()->delete_keyspace_shard(kRight);
      }
    }
    return lost;
  }

  Duration merge_after_;
  std::string engine_;
  bool keeps_log_ = true;  // after a checkpoint
};

TEST_F(MergeTest, TwoBecomeOneByHandWhileTheyAreWritten) {
  begin_with_two();
  order("shard/merge", R"({"shard":2})");
  int done = 0;
  ASSERT_TRUE(run_until([&] {
    const auto value = add(static_cast<std::size_t>(done) % 3, 17, "key7x", 1);
    EXPECT_EQ(value, done + 1) << base::name_of(last_error_);
    ++done;
    const auto& bounds = copy(0, kLeft)->state_machine().bounds();
    return bounds.has_value() && bounds->upper.empty();
  }));
  for (std::size_t i = 0; i < 3; ++i) {
    expect_filled(i, 17, kKeys);
  }
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  const std::string listed = ask(2, "GET", "shards");
  EXPECT_NE(listed.find("[first key, end)"), std::string::npos) << listed;
  EXPECT_EQ(listed.find("[key5, end)"), std::string::npos) << listed;
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, options());
  }
  ASSERT_TRUE(run_until([this] { return add(0, 17, "key0", 0) == 1; }));
  expect_filled(1, 17, kKeys);
  EXPECT_EQ(add(2, 17, "key7x", 0), done);
  // Split them again.
  order("shard/split", R"({"shard":2,"at":"key5"})");
  EXPECT_TRUE(run_until([this] { return all_have(2); }));
  expect_filled(0, 17, kKeys);
}

// Such a leader asks its peers for the time whenever it wakes, and rejects writes until they
// answer.
TEST_F(MergeTest, AQuiescedShardWhoseLeadersClockIsAheadTakesItsNeighbour) {
  begin_with_two();
  ASSERT_TRUE(run_until([this] { return leading(kLeft)->quiesced(); }, Duration::seconds(60)));
  for (std::size_t i = 0; i < 3; ++i) {
    if (copy(i, kLeft)->leads()) {
      machines_[i]->clock.jump_wall(Duration::milliseconds(400));
    }
  }
  order("shard/merge", R"({"shard":2})");
  EXPECT_TRUE(run_until([this] { return copy(0, kLeft)->state_machine().bounds()->upper.empty(); },
                        Duration::seconds(10)));
}

TEST_F(MergeTest, ANewMetaShardLeaderCompletesTheRequest) {
  begin_with_two();
  order("shard/merge", R"({"shard":2})");
  ASSERT_FALSE(is_frozen());
  const std::size_t lost = *leader();
  machines_[lost]->crash();  // before it has done anything
  start(lost, options());
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  expect_filled(lost, 17, kKeys);
}

TEST_F(MergeTest, WhoeverCrashedInBetweenCatchesUp) {
  begin_with_two();
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([this] { return is_frozen(); }));
  std::size_t lost = 0;
  while (copy(lost, kLeft)->leads() || copy(lost, kRight)->leads() || leader() == lost) {
    ASSERT_LT(++lost, 3U);
  }
  machines_[lost]->crash();
  run_until([] { return false; }, Duration::seconds(20));
  start(lost, options());
  EXPECT_TRUE(run_until([&] { return copy(lost, kLeft) != nullptr; }));
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  expect_filled(lost, 17, kKeys);
}

// The node returns with the merge in its log but not in its checkpoint, and the right shard's group
// is gone. Only a snapshot can help it.
TEST_F(MergeTest, AReplicaWhoseNeighbourIsGoneIsFetchedAgain) {
  const std::size_t lost = crash_one_that_cannot_merge_again();
  start(lost, options());
  run_until([] { return false; }, Duration::seconds(5));
  ASSERT_FALSE(has_merged(lost));
  EXPECT_TRUE(run_until([&] { return has_merged(lost); }, Duration::seconds(60)));
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  EXPECT_EQ(copy(lost, kLeft)->applied(), leading(kLeft)->applied());
  expect_filled(lost, 17, kKeys);
}

// As the only voter it would wait forever, and the replica that has the keys would be deleted.
TEST_F(MergeTest, ALearnerThatHasTheLogButCannotApplyItGetsNoVote) {
  const std::size_t lost = crash_one_that_cannot_merge_again();
  const auto members = [&] { return copy((lost + 1) % 3, kLeft)->protocol().configuration(); };
  const auto target = std::make_shared<model::Configuration>(members());
  target->learners = {target->voters[lost]};
  std::erase(target->voters, target->learners.front());
  leading(kLeft)->change_membership(target, /*joint=*/true, [](const base::Status&) {});
  ASSERT_TRUE(run_until([&] { return members() == *target; }));
  start(lost, options());
  ASSERT_TRUE(run_until([&] { return members().voters.size() == 3; }, Duration::seconds(60)));
  EXPECT_TRUE(has_merged(lost));
}

// It leads only after it has applied everything, and the others wait as long as they hear from it.
TEST_F(MergeTest, AChosenLeaderOfZabThatCannotApplyGivesWay) {
  engine_ = "zab";
  const std::size_t lost = crash_one_that_cannot_merge_again();
  start(lost, options());
  run_until([] { return false; }, Duration::seconds(3));
  ASSERT_FALSE(has_merged(lost));
  leading(kLeft)->transfer_leadership(model::NodeId(static_cast<std::uint32_t>(lost + 1)),
                                      [](const base::Status&) {});
  ASSERT_TRUE(run_until([&] { return leading(kLeft) == nullptr; }));
  expect_filled(lost, 17, kKeys);
}

// After a merge the child waits for a checkpoint, and its state is deleted in the meantime.
TEST_F(MergeTest, AChildThatIsDeletedBeforeItWasOpenIsFetchedAnew) {
  const auto flush = std::make_shared<Duration>();
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->job_latency = [flush](unsigned lane) {
      return lane == engine_memory::Options().lane ? *flush : Duration();
    };
  }
  begin_with_two();
  *flush = Duration::seconds(3);
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([&] { return has_merged(0); }));
  order("shard/split", R"({"shard":2,"at":"key3"})");
  ASSERT_TRUE(run_until([&] { return !has_merged(0); }));
  constexpr model::ShardId kChild{4};
  ASSERT_EQ(copy(0, kChild), nullptr);
  copy(0, kLeft)->write_out();
  machines_[0]->node->store()->delete_keyspace_shard(kChild);
  *flush = Duration();
  EXPECT_TRUE(run_until(
      [&] {
        return copy(0, kChild) != nullptr && copy(0, kChild)->state_machine().bounds().has_value();
      },
      Duration::seconds(60)));
}

// A snapshot discards state that has not reached the storage engine. If only that state recorded
// that the right shard has no keys, deleting the right shard would erase them.
TEST_F(MergeTest, ASnapshotRightAfterAMergeLeavesTheKeysWithTheLeftShard) {
  keeps_log_ = false;
  begin_with_two();
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([&] { return has_merged(0) && has_merged(1) && has_merged(2); }));
  const std::size_t ahead = leading(kLeft)->leader().value() - 1;
  const std::size_t behind = (ahead + 1) % 3;
  store::Store& store = *machines_[behind]->node->store();
  store.set_suspended(true);
  ASSERT_TRUE(add(ahead, 17, "key0", 0).has_value());
  bool is_kept = false;
  machines_[ahead]->node->store()->checkpoint([&is_kept](const base::Status&) { is_kept = true; });
  ASSERT_TRUE(run_until([&] { return is_kept; }));
  store.set_suspended(false);
  const std::uint64_t checkpoints = store.status().checkpoints;
  ASSERT_TRUE(run_until([&] { return store.status().snapshots_installed > 0; }));
  ASSERT_GT(store.status().checkpoints, checkpoints);  // the merge is made durable first
  ASSERT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  ASSERT_EQ(copy(behind, kLeft)->applied(), copy(ahead, kLeft)->applied());
  EXPECT_EQ(copy(behind, kLeft)->state_machine().state_hash(),
            copy(ahead, kLeft)->state_machine().state_hash());
}

// The local replica of the middle shard waits forever for the last shard. It never applies its own
// split and later merge, so its range extends beyond the snapshot that replaces it.
TEST_F(MergeTest, AReplicaThatMissedASplitYieldsToTheShardThatTookItsKeys) {
  begin();
  create(R"("name":"o","database":17,"partition":"range","split_at":["key3","key7"])");
  fill(17, kKeys);
  const auto ends_at = [](replica::Replica* replica, const char* upper) {
    return replica != nullptr && replica->state_machine().bounds().has_value() &&
           replica->state_machine().bounds()->upper == upper;
  };
  order("shard/merge", R"({"shard":3})");
  ASSERT_TRUE(run_until([&] { return ends_at(leading(kRight), ""); }));
  std::size_t lost = 0;
  while (copy(lost, kRight)->leads() || leader() == lost) {
    ASSERT_LT(++lost, 3U);
  }
  machines_[lost]->crash();  // before a checkpoint has the merge
  run_until([] { return false; }, Duration::seconds(2));
  order("shard/split", R"({"shard":3,"at":"key5"})");
  ASSERT_TRUE(run_until([&] { return ends_at(leading(kRight), "key5"); }));
  run_until([] { return false; }, Duration::seconds(2));
  start(lost, options());
  machines_[lost]->node->store()->delete_keyspace_shard(model::ShardId(4));
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([&] { return ends_at(leading(kLeft), "key5"); }));
  ASSERT_TRUE(ends_at(copy(lost, kRight), "key7"));
  EXPECT_TRUE(run_until([&] { return ends_at(copy(lost, kLeft), "key5"); }));
  EXPECT_TRUE(run_until([&] { return ends_at(copy(lost, model::ShardId(5)), ""); }));
  expect_filled(lost, 17, kKeys);
}

// Meanwhile the shard moved to other nodes and is now assigned to this node again. The leftover
// replica of its neighbour blocks it.
TEST_F(MergeTest, ANodeThatMissedTheMergeAndLostItsReplicaGetsItAgain) {
  begin_with_two();
  Options joining = NodeTest::joining("n1:7");
  joining.dead_after = options().dead_after;
  start(3, std::move(joining));
  ASSERT_TRUE(run_until([this] { return machines_[3]->node->store() != nullptr; }));
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([this] { return is_frozen(); }));
  std::size_t lost = 0;
  while (copy(lost, kLeft) == nullptr || copy(lost, kLeft)->leads() ||
         copy(lost, kRight)->leads() || leader() == lost) {
    ASSERT_LT(++lost, 3U);
  }
  machines_[lost]->crash();
  const auto has_replaced_it = [this] {
    if (leading(kLeft) == nullptr) {
      return false;
    }
    const model::Configuration& members = leading(kLeft)->protocol().configuration();
    return !members.is_joint() && members.learners.empty() &&
           std::ranges::find(members.voters, model::NodeId(4), &model::Member::id) !=
               members.voters.end();
  };
  ASSERT_TRUE(run_until(has_replaced_it, Duration::seconds(60)));
  machines_[3]->crash();
  start(lost, options());
  ASSERT_TRUE(run_until([&] { return copy(lost, kLeft) == nullptr; }, Duration::seconds(60)));
  ASSERT_NE(copy(lost, kRight), nullptr);
  EXPECT_TRUE(run_until([&] { return copy(lost, kLeft) != nullptr; }, Duration::seconds(60)));
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  expect_filled(lost, 17, kKeys);
}

// An idle shard wakes only briefly when the node returns.
TEST_F(MergeTest, NothingIsLeftOfAMergeWhenANodeThatWasAwayIsBack) {
  begin();
  create(R"("name":"o","database":17,"partition":"range","split_at":["key5"])");
  order("shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([this] {
    return std::ranges::all_of(std::array{0, 1, 2}, [this](std::size_t i) {
      const auto& bounds = copy(i, kLeft)->state_machine().bounds();
      return bounds.has_value() && bounds->upper.empty();
    });
  }));
  std::size_t lost = 0;
  while (copy(lost, kLeft)->leads() || leader() == lost) {
    ASSERT_LT(++lost, 3U);
  }
  machines_[lost]->crash();
  const auto quiesce_count = [this] {
    return leading(kLeft) != nullptr && leading(kLeft)->quiesced();
  };
  ASSERT_TRUE(run_until(quiesce_count, Duration::seconds(60)));
  run_until([] { return false; }, Duration::seconds(3));  // and is reported as quiesced
  start(lost, options());
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
}

// After a cluster-wide power loss, the child's initial state is rebuilt from the parent's log
// alone.
TEST_F(MergeTest, AShardSplitOffAfterAMergeStartsOnceACheckpointHasTheMerge) {
  begin_with_two();
  order("shard/merge", R"({"shard":2})");
  std::array<std::uint64_t, 3> checkpoints{};
  const auto look_at = [&](std::size_t i) {
    const bool has = has_merged(i);
    if (!has) {
      checkpoints[i] = machines_[i]->node->store()->status().checkpoints;
    }
    return has;
  };
  ASSERT_TRUE(run_until([&] {
    const bool first = look_at(0);
    const bool second = look_at(1);
    return look_at(2) && first && second;
  }));
  order("shard/split", R"({"shard":2,"at":"key3"})");
  constexpr model::ShardId kChild{4};
  std::size_t there = 0;
  ASSERT_TRUE(run_until([&] {
    there = 0;
    for (std::size_t i = 0; i < 3; ++i) {
      if (copy(i, kChild) != nullptr) {
        ++there;
        EXPECT_GT(machines_[i]->node->store()->status().checkpoints, checkpoints[i]) << i;
      }
    }
    return there == 3;
  }));
  expect_filled(0, 17, kKeys);
}

// The controller that ordered the freeze is gone.
TEST_F(MergeTest, AShardThatNobodyAbsorbsThaws) {
  begin_with_two();
  ASSERT_TRUE(run_until([this] {
    return leading(kRight) != nullptr &&
           leading(kRight)->cluster_version() >= model::kClusterVersionMerges;
  }));
  const codec::ShardMerge freeze{
      .step = codec::MergeStep::freeze, .other = kLeft, .epoch = model::Epoch(1)};
  ASSERT_TRUE(leading(kRight)->merge(freeze).has_value());
  ASSERT_TRUE(run_until([this] { return is_frozen(); }));
  const base::Instant before = scheduler_.now();
  EXPECT_EQ(add(0, 17, "key7", 1), 9) << base::name_of(last_error_);
  EXPECT_GT(scheduler_.now() - before, Duration::milliseconds(500));
  EXPECT_FALSE(is_frozen());
  // The shard can still be merged afterwards.
  order("shard/merge", R"({"shard":2})");
  EXPECT_TRUE(run_until([this] { return all_have(1); }, Duration::seconds(60)));
  EXPECT_EQ(add(1, 17, "key7", 0), 9);
}

TEST_F(MergeTest, IdleNeighboursBecomeOneAndTwoForEachNodeStay) {
  begin(Duration::seconds(5));
  create(R"("name":"s","database":17,"partition":"slots","shards":8)");
  fill(17, kKeys);
  EXPECT_TRUE(all_have(8));
  EXPECT_TRUE(run_until([this] { return all_have(6); }, Duration::seconds(300)))
      << pieces(0).size() << " " << pieces(1).size() << " " << pieces(2).size();
  run_until([] { return false; }, Duration::seconds(30));
  EXPECT_TRUE(all_have(6));
  expect_filled(2, 17, kKeys);
}

TEST_F(MergeTest, WhatCannotBeMergedIsRefused) {
  begin_with_two();
  const auto refused = [this](const std::string& body) { return post(0, "shard/merge", body); };
  EXPECT_NE(refused("{}").find(" 400 "), std::string::npos);
  EXPECT_NE(refused(R"({"shard":9})").find(" 404 "), std::string::npos);
  EXPECT_NE(refused(R"({"shard":3})").find("the last shard of its keyspace"), std::string::npos);
}

}  // namespace
}  // namespace ostraka::node::testing
