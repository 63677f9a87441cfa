// Tests of shard merges: what each shard answers at every step, and that a crash at any step loses
// nothing.
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::MergeStep;

constexpr model::KeyspaceId kCut = model::kPartitionedFirst;
constexpr model::ShardId kLeft{2};
constexpr model::ShardId kRight{3};

Operation at(OpCode code, base::ByteView key = {}, base::ByteView value = {}) {
  return {.code = code, .keyspace = kCut, .key = key, .value = value};
}

Operation all() {
  Operation scan = at(OpCode::scan);
  scan.number = 100;
  scan.flags = codec::kScanWithValues;
  return scan;
}

// Writes reach the engine only on request.
std::unique_ptr<Replica> open(World& world, model::ShardId shard) {
  return std::make_unique<Replica>(
      world, shard, SessionLimits(),
      StateMachineOptions{.learns_bounds = true, .write_behind_bytes = 1U << 20});
}

model::ShardBounds between(const std::string& lower, const std::string& upper,
                           std::uint64_t epoch) {
  return {.keyspace = kCut,
          .partition = model::Partition::range,
          .lower = lower,
          .upper = upper,
          .epoch = model::Epoch(epoch)};
}

// The absorb order for the left shard, built from the right shard's current state.
codec::ShardMerge absorb(Replica& left, Replica& right) {
  const StateMachine& frozen = right.machine();
  return {.step = MergeStep::absorb,
          .other = kRight,
          .epoch = left.machine().bounds()->epoch,
          .frozen_at = frozen.freeze()->at,
          .bounds = *frozen.bounds(),
          .log_time = frozen.log_time(),
          .version = frozen.newest_version()};
}

codec::ShardMerge freeze(Replica& left) {
  return {.step = MergeStep::freeze, .other = kLeft, .epoch = left.machine().bounds()->epoch};
}

class Merge : public ::testing::Test {
 protected:
  Merge() {
    left->define(between("", "m", 1));
    right->define(between("m", "", 4));
    left->told.others[kRight] = &right->machine();
    left->run(at(OpCode::set, "a", "1"));
    right->run(at(OpCode::set, "z", "1"));
  }
  void join() {
    right->merge(freeze(*left));
    left->merge(absorb(*left, *right));
  }

  World world;
  std::unique_ptr<Replica> left = open(world, kLeft);
  std::unique_ptr<Replica> right = open(world, kRight);
};

TEST_F(Merge, TheLeftOneHasAllKeysAndTheRightOneNone) {
  join();
  EXPECT_EQ(left->machine().bounds(), between("", "", 5));
  EXPECT_EQ(left->read(all()), "[nil, [\"a\", \"1\", \"z\", \"1\"]]");
  EXPECT_EQ(left->run(at(OpCode::set, "z", "2")), "ok");
  EXPECT_EQ(right->read(at(OpCode::get, "z")), "!wrong_shard");
  EXPECT_EQ(right->run(at(OpCode::set, "z", "3")), "!wrong_shard");
  EXPECT_EQ(right->run(at(OpCode::flush_keyspace)), "!wrong_shard");
  EXPECT_EQ(left->read(at(OpCode::get, "z")), "\"2\"");
}

TEST_F(Merge, AFrozenShardDoesNothingAndStillKnowsWhatItDidBefore) {
  right->register_session(9);
  EXPECT_EQ(right->run_in(9, 1, {command({at(OpCode::set, "y", "1")})}),
            std::vector<std::string>{"ok"});
  right->merge(freeze(*left));
  EXPECT_EQ(right->read(at(OpCode::get, "z")), "!wrong_shard");
  EXPECT_EQ(right->run_in(9, 1, {command({at(OpCode::set, "y", "1")})}),
            std::vector<std::string>{"ok"});
  EXPECT_EQ(right->run_in(9, 2, {command({at(OpCode::set, "y", "2")})}),
            std::vector<std::string>{"!wrong_shard"});
  right->split(model::ShardId(7), "t");
  EXPECT_TRUE(right->told.splits.empty());
  left->merge(absorb(*left, *right));
  EXPECT_EQ(right->run_in(9, 1, {command({at(OpCode::set, "y", "1")})}),
            std::vector<std::string>{"ok"});
  EXPECT_EQ(left->read(at(OpCode::get, "y")), "\"1\"");
}

// The router retries the first write, which the second one must not overtake.
TEST_F(Merge, AfterAThawWhatFollowsARefusedWriteIsRejectedFromVersionFourOn) {
  for (const std::uint64_t version : {3U, 4U}) {
    std::string body;
    base::Writer(body).varint(version);
    codec::EntryHeader raise;
    raise.type = codec::EntryType::raise_cluster_version;
    right->apply(raise, {body});
    right->merge(freeze(*left));
    const model::LogIndex frozen_at = right->last();
    EXPECT_EQ(right->run(at(OpCode::set, "z", "first")), "!wrong_shard");
    right->merge({.step = MergeStep::thaw, .other = kLeft, .frozen_at = frozen_at});
    const std::string second = right->run({at(OpCode::follows), at(OpCode::set, "z", "second")});
    EXPECT_EQ(second.starts_with("!claimed"), version == 4) << second;
  }
  Operation retried = at(OpCode::follows);
  retried.number = 1;
  EXPECT_EQ(right->run({retried, at(OpCode::set, "z", "again")}), "ok");
}

TEST_F(Merge, AThawedShardGoesOnAndOnlyItsOwnFreezeIsTakenBack) {
  Operation set = at(OpCode::set, "t", "1");
  set.expiry_ms = right->now_ms + 10;
  right->run(set);
  right->merge(freeze(*left));
  const model::LogIndex frozen_at = right->last();
  right->merge({.step = MergeStep::thaw, .other = kLeft, .frozen_at = frozen_at.prev()});
  EXPECT_EQ(right->read(at(OpCode::get, "z")), "!wrong_shard");
  right->merge({.step = MergeStep::thaw, .other = kLeft, .frozen_at = frozen_at});
  EXPECT_EQ(right->machine().freeze(), std::nullopt);
  EXPECT_EQ(right->machine().bounds(), between("m", "", 5));
  EXPECT_EQ(right->read(at(OpCode::get, "z")), "\"1\"");
  // While the shard was frozen, its expiry index entries may have been dropped as stale.
  while (right->machine().collect_garbage(10)) {
  }
  const auto due = base::WallTime::from_milliseconds(right->now_ms + 10);
  EXPECT_NE(right->machine().expired_command(due, 10), "");
}

// Any of these may come from a paused controller or a deposed leader.
TEST_F(Merge, WhatWasJudgedByAnotherStateDoesNothing) {
  right->merge(freeze(*left));
  const codec::ShardMerge order = absorb(*left, *right);
  left->merge({.step = MergeStep::renounce, .epoch = model::Epoch(1)});
  EXPECT_EQ(left->machine().bounds(), between("", "m", 2));
  left->merge(order);
  EXPECT_EQ(left->machine().bounds(), between("", "m", 2));
  left->merge({.step = MergeStep::renounce, .epoch = model::Epoch(1)});
  EXPECT_EQ(left->machine().bounds(), between("", "m", 2));

  codec::ShardMerge other = absorb(*left, *right);
  other.configuration = model::LogIndex(1);
  left->merge(other);
  EXPECT_EQ(left->machine().bounds(), between("", "m", 2));
  left->merge(absorb(*left, *right));
  EXPECT_EQ(left->machine().bounds(), between("", "", 5));
  left->merge(order);
  EXPECT_EQ(left->machine().bounds(), between("", "", 5));
}

// A split ordered before the merge would recreate a shard that no longer exists.
TEST_F(Merge, ASplitThatComesLateDoesNothing) {
  codec::EntryHeader header;
  header.type = codec::EntryType::split_shard;
  std::string body;
  codec::encode_split({.child = kRight, .at = "m", .epoch = model::Epoch(1)}, body);
  join();
  left->apply(header, {body});
  EXPECT_TRUE(left->told.splits.empty());
  EXPECT_EQ(left->machine().bounds(), between("", "", 5));
}

TEST_F(Merge, TheLeftOneWaitsForTheRightOneOnItsNode) {
  right->merge(freeze(*left));
  codec::ShardMerge order = absorb(*left, *right);
  left->told.others.clear();
  codec::EntryHeader header;
  header.type = codec::EntryType::merge_shards;
  std::string body;
  codec::encode_merge(order, body);
  left->append({}, {command({at(OpCode::set, "a", "2")})});
  left->append(header, {body});
  left->append({}, {command({at(OpCode::set, "z", "2")})});
  const auto rest = [this] {
    const std::size_t done = left->machine().applied().value();
    return left->machine().apply(std::span(left->log()).subspan(done), left->told);
  };
  for (int i = 0; i < 2; ++i) {
    const base::Status refused = rest();
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, base::ErrorCode::busy);
    EXPECT_EQ(left->read(at(OpCode::get, "a")), "\"2\"");
    EXPECT_EQ(left->read(at(OpCode::get, "z")), "!wrong_shard");
  }
  left->told.others[kRight] = &right->machine();
  ASSERT_TRUE(rest().has_value());
  EXPECT_EQ(left->read(at(OpCode::get, "z")), "\"2\"");
}

// A client that watches a key must see its next write, even if the left shard's log is shorter than
// the right shard's was.
TEST_F(Merge, VersionsOfKeysGoOnRising) {
  for (int i = 0; i < 20; ++i) {
    right->run(at(OpCode::set, "y", "1"));
  }
  const int before = std::stoi(right->read(at(OpCode::key_version, "y")));
  join();
  ASSERT_LT(left->last().value(), static_cast<std::uint64_t>(before));
  EXPECT_EQ(std::stoi(left->read(at(OpCode::key_version, "y"))), before);
  left->run(at(OpCode::set, "y", "2"));
  const int after = std::stoi(left->read(at(OpCode::key_version, "y")));
  EXPECT_GT(after, before);
  // The same holds for a shard that is split off later.
  left->split(model::ShardId(4), "m");
  ASSERT_TRUE(left->machine().write_out().has_value());
  const auto child = open(world, model::ShardId(4));
  child->run(at(OpCode::set, "y", "3"));
  EXPECT_GT(std::stoi(child->read(at(OpCode::key_version, "y"))), after);
}

TEST_F(Merge, WhatHadExpiredDoesNotComeBackAndWhatHasAnExpiryExpires) {
  Operation set = at(OpCode::set, "t", "1");
  set.expiry_ms = right->now_ms + 10;
  right->run(set);
  set.key = "u";
  set.expiry_ms = right->now_ms + 100;
  right->run(set);
  right->advance_time(20);
  EXPECT_EQ(right->read(at(OpCode::get, "t")), "nil");
  join();
  EXPECT_EQ(left->read(at(OpCode::get, "t")), "nil");
  while (left->machine().collect_garbage(10)) {
  }
  const auto due = base::WallTime::from_milliseconds(right->now_ms + 100);
  left->now_ms = due.as_milliseconds();
  EXPECT_EQ(left->apply({}, {left->machine().expired_command(due, 10)}),
            std::vector<std::string>{"1 1"});
}

// Cached records from before a split must not be used after the parts are merged again.
TEST_F(Merge, APartThatWasSplitOffComesBackWithWhatWasWrittenThere) {
  join();
  left->run(at(OpCode::set, "x", "old"));
  EXPECT_EQ(left->read(at(OpCode::get, "x")), "\"old\"");
  left->split(model::ShardId(5), "m");
  ASSERT_TRUE(left->machine().write_out().has_value());
  const auto child = open(world, model::ShardId(5));
  left->told.others[model::ShardId(5)] = &child->machine();
  child->run(at(OpCode::set, "x", "new"));
  child->merge(freeze(*left));
  codec::ShardMerge order = absorb(*left, *child);
  order.other = model::ShardId(5);
  left->merge(order);
  EXPECT_EQ(left->read(at(OpCode::get, "x")), "\"new\"");
}

// The local replica is deleted but its keys stay. Its log must never be replayed alone.
TEST_F(Merge, WhatIsLeftOfTheRightOneIsDeletedWithoutTheKeys) {
  join();
  ASSERT_TRUE(left->machine().write_out().has_value());
  ASSERT_TRUE(right->machine().erase().has_value());
  EXPECT_EQ(left->read(all()), "[nil, [\"a\", \"1\", \"z\", \"1\"]]");
  EXPECT_EQ(shards_in(world.engine()).value(), std::vector<model::ShardId>{kLeft});
  EXPECT_TRUE(has_replica_tombstone(world.engine(), kRight).value());
  EXPECT_FALSE(has_replica_tombstone(world.engine(), kLeft).value());
  const auto batch = world.engine().new_batch();
  remove_replica_tombstone(*batch, kRight);
  ASSERT_TRUE(world.engine().write(*batch).has_value());
  EXPECT_FALSE(has_replica_tombstone(world.engine(), kRight).value());
}

// A frozen shard has the same hash on replicas that have merged and replicas that have not.
TEST_F(Merge, AFrozenShardHasOneHashWhoeverHasItsKeys) {
  right->merge(freeze(*left));
  const std::uint64_t before = right->hash();
  left->merge(absorb(*left, *right));
  EXPECT_EQ(right->hash(), before);
}

// A frozen shard's clock stands still, but a restart sets the clock to the log time.
TEST(MergeCrash, ARestartAroundAThawDoesNotChangeTheState) {
  constexpr int kSteps = 4;
  const auto hash_with_restart_after = [](int restart_step) {
    World world;
    const auto right = open(world, kRight);
    right->define(between("m", "", 1));
    right->raise_version(model::kClusterVersionNewest);
    const model::LogIndex frozen_at = right->last().next();
    const std::vector<std::function<void()>> steps = {
        [&] { right->merge({.step = MergeStep::freeze, .other = kLeft}); },
        [&] { EXPECT_EQ(right->run(at(OpCode::set, "z", "1")), "!wrong_shard"); },
        [&] { right->merge({.step = MergeStep::thaw, .other = kLeft, .frozen_at = frozen_at}); },
        [&] { EXPECT_EQ(right->run(at(OpCode::set, "z", "2")), "ok"); }};
    for (int step = 0; step < kSteps; ++step) {
      right->now_ms += 1000;
      steps[static_cast<std::size_t>(step)]();
      if (step == restart_step) {
        EXPECT_TRUE(right->machine().write_out().has_value());
        right->stop();
        right->restart();
      }
    }
    return right->hash();
  };
  for (int step = 0; step < kSteps; ++step) {
    EXPECT_EQ(hash_with_restart_after(step), hash_with_restart_after(-1)) << step;
  }
}

// After each step, the node crashes and restarts from its last checkpoint and its logs.
TEST(MergeCrash, NothingIsLostWhicheverStepWasTheLast) {
  constexpr int kSteps = 7;
  for (int last = 1; last < kSteps; ++last) {
    for (int checkpoint = -1; checkpoint <= last; ++checkpoint) {
      SCOPED_TRACE(std::to_string(checkpoint) + " " + std::to_string(last));
      World world;
      const auto left = open(world, kLeft);
      const auto right = open(world, kRight);
      left->told.others[kRight] = &right->machine();
      const std::vector<std::function<void()>> steps = {
          [&] { left->define(between("", "m", 1)); },
          [&] { right->define(between("m", "", 1)); },
          [&] { right->run({at(OpCode::set, "y", "1"), at(OpCode::set, "z", "1")}); },
          [&] { right->merge(freeze(*left)); },
          [&] { left->merge(absorb(*left, *right)); },
          [&] { left->run(at(OpCode::set, "y", "2")); },
          [&] { right->run(at(OpCode::set, "y", "3")); }};
      for (int step = 0; step <= last; ++step) {
        steps[static_cast<std::size_t>(step)]();
        if (step == checkpoint) {
          ASSERT_TRUE(left->machine().write_out().has_value());
          ASSERT_TRUE(right->machine().write_out().has_value());
          world.checkpoint();
        }
      }
      left->stop();
      right->stop();
      world.crash();
      right->restart();
      left->told.others[kRight] = &right->machine();
      left->restart();
      const bool merged = last >= 4;
      Replica& owner = merged ? *left : *right;
      EXPECT_EQ(owner.read(at(OpCode::get, "z")), last < 2    ? "nil"
                                                  : last == 3 ? "!wrong_shard"
                                                              : "\"1\"");
      EXPECT_EQ(left->read(at(OpCode::get, "y")), last >= 5 ? "\"2\""
                                                  : merged  ? "\"1\""
                                                            : "!wrong_shard");
      EXPECT_EQ(right->read(at(OpCode::get, "y")), last >= 3   ? "!wrong_shard"
                                                   : last == 2 ? "\"1\""
                                                               : "nil");
    }
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
