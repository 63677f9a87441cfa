// Tests of the change log's limits, refusals and interruptions.
#include "storage/kv/change_log/change_log.h"

#include "codec/changes/change.h"
#include "codec/types/hyperloglog.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/reshard/fence_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

using codec::Change;
using codec::ChangeKind;
using ::testing::ElementsAre;
using ::testing::StartsWith;

constexpr std::int64_t kKeptMs = 80'000;

class ChangeLogTest : public ::testing::Test {
 protected:
  void SetUp() override {
    shard->define(mvcc::all_keys());
    log().retain(kKeptMs);
    cursor = log().status().complete_after;
  }

  [[nodiscard]] Log log() const { return {*shard}; }
  static Operation on(OpCode code, base::ByteView key, base::ByteView value = {}) {
    return {.code = code, .keyspace = kInPieces, .key = key, .value = value};
  }

  // Closes the shard's clock and returns the changes since the last call.
  std::vector<Change> take_changes() {
    const Timestamp until = log().status().now;
    log().close(until);
    std::vector<Change> changes;
    ChangeRowId after = ChangeRowId::end_of(std::exchange(cursor, until));
    for (bool has_more = true; has_more;) {
      const auto page = codec::read_change_page(pages_.emplace_back(log().read(after, until)));
      for (const codec::ChangeRow& row : page.value().rows) {
        codec::ChangeReader reader(row.changes);
        for (Change change; reader.next(change).value();) {
          changes.push_back(change);
        }
        after = row.id;
      }
      has_more = page->has_more;
    }
    return changes;
  }
  std::vector<ChangeKind> take_kinds() {
    std::vector<ChangeKind> kinds;
    for (const Change& change : take_changes()) {
      kinds.push_back(change.kind);
    }
    return kinds;
  }
  std::string read_on(Replica& from) const {
    const Log other{from};
    return text_of(other.read(ChangeRowId::end_of(cursor), other.status().resolved()));
  }

  World world;
  std::unique_ptr<Replica> shard = mvcc::open_shard(world, 2);
  Timestamp cursor = 0;

 private:
  std::deque<std::string> pages_;  // that the changes point into
};

TEST_F(ChangeLogTest, ASetHasItsOldAndNewValueAndAnAbsoluteExpiry) {
  shard->run(on(OpCode::set, "k", "old"));
  Operation set = on(OpCode::set_for, "k", "new");
  set.expiry_ms = 50;
  shard->run(set);
  const std::int64_t expiry_ms = shard->now_ms + 50;
  shard->now_ms += 50;
  shard->run(on(OpCode::remove_expired, "k"));
  EXPECT_THAT(
      take_changes(),
      ElementsAre(
          Change{.key = "k", .new_value = "old"},
          Change{.key = "k", .old_value = "old", .new_value = "new", .expiry_ms = expiry_ms},
          Change{.kind = ChangeKind::remove,
                 .key = "k",
                 .old_value = "new",
                 .old_expiry_ms = expiry_ms,
                 .is_expired = true}));
}

TEST_F(ChangeLogTest, TheChangesOfALargeValueAreAsSmallAsTheWrites) {
  std::string items;
  for (int i = 0; i < 1000; ++i) {
    codec::append_item(items, "item");
  }
  std::string dense;
  codec::append_hll_update(dense, {.index = 1, .rank = 40});
  shard->run({on(OpCode::list_push, "{t}list", items), on(OpCode::hll_add, "hll", dense),
              on(OpCode::set, "text", std::string(100'000, 'x'))});
  EXPECT_EQ(take_changes().size(), 1002U);

  Operation far_bit = on(OpCode::set_bit, "bits");
  far_bit.number = 8'000'000;
  codec::append_hll_update(dense, {.index = 9000, .rank = 3});
  shard->run({on(OpCode::remove, "{t}list"), on(OpCode::append, "text", "y"), far_bit,
              on(OpCode::hll_add, "hll", dense)});
  std::string encoded;
  for (const Change& change : take_changes()) {
    codec::append_change(encoded, change);
  }
  EXPECT_GT(encoded.size(), 40U);
  EXPECT_LT(encoded.size(), 200U);
}

// A standby may have the two keys in different shards.
TEST_F(ChangeLogTest, ARenameInAShardedKeyspaceRemovesAndRebuildsTheValue) {
  std::string items;
  codec::append_item(items, std::string(10'000, 'x'));
  codec::append_item(items, "last");
  shard->run(on(OpCode::list_push, "{t}0", items));
  take_changes();
  Operation rename = on(OpCode::rename, "{t}0");
  for (const char* const target : {"{t}1", "elsewhere"}) {  // in place, and by copying the rows
    rename.key2 = target;
    EXPECT_EQ(shard->run(rename), "ok");
    EXPECT_THAT(take_kinds(),
                ElementsAre(ChangeKind::remove, ChangeKind::element, ChangeKind::element));
    rename.key = target;
  }
}

TEST_F(ChangeLogTest, AVeryLongStringComesInPiecesAndLeavesNoOldValue) {
  shard->run({on(OpCode::set, "k", std::string(codec::kChangeStringBytesMax, 'x') + "end"),
              on(OpCode::remove, "k")});
  const std::vector<Change> changes = take_changes();
  ASSERT_EQ(changes.size(), 3U);
  EXPECT_EQ(changes[0].new_value->size(), codec::kChangeStringBytesMax);
  EXPECT_EQ(changes[1], (Change{.kind = ChangeKind::patch,
                                .key = "k",
                                .offset = codec::kChangeStringBytesMax,
                                .old_value = "",
                                .new_value = "end"}));
  EXPECT_TRUE(changes[2].is_old_value_omitted);
}

TEST_F(ChangeLogTest, AnEntryRecordsALimitedAmountOfOldValues) {
  const std::string value(codec::kChangeOldValueBytesMax, 'v');
  shard->run(on(OpCode::set, "source", value));
  cursor = log().status().now;
  log().close(cursor);
  constexpr std::size_t kFitting = kEntryOldValueBytesMax / codec::kChangeOldValueBytesMax;
  Operation copy = on(OpCode::copy, "source");
  copy.key2 = "k";
  const std::string twice = command({copy, on(OpCode::remove, "k")});
  shard->apply({}, std::vector(kFitting + 1, twice));
  const std::vector<Change> changes = take_changes();
  ASSERT_EQ(changes.size(), 2 * (kFitting + 1));
  EXPECT_EQ(std::ranges::count(changes, true, &Change::is_old_value_omitted), 1);
  EXPECT_TRUE(changes.back().is_old_value_omitted);
}

TEST_F(ChangeLogTest, AnIntentHoldsTheFrontierAndIsRecordedAtItsCommitTimestamp) {
  ASSERT_TRUE(prepare(*shard, 1, command({on(OpCode::increment, "a")})));
  const Timestamp prepared = log().status().now;
  shard->now_ms += 10;
  shard->run(on(OpCode::set, "b", "1"));
  EXPECT_EQ(log().status().resolved(), prepared - 1);
  EXPECT_EQ(text_of(log().read(ChangeRowId::end_of(cursor), prepared)), "!not_closed");
  resolve(*shard, 1, "a", {.commits = true, .timestamp = prepared + 5});
  const std::vector<Change> changes = take_changes();
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].key, "a");
  EXPECT_EQ(changes[1].key, "b");
}

TEST_F(ChangeLogTest, ATransactionNeedsATimestamp) {
  const std::string name =
      codec::encode_txn_meta({.id = txn_id(1), .primary_key = {kInPieces, "a"}});
  const codec::CommitStep commit{.keyspace = kInPieces,
                                 .primary_key = "a",
                                 .name = name,
                                 .latest_prepare = cursor + (2 * codec::kTimestampSkewMax)};
  EXPECT_EQ(shard->run({commit.encode(), on(OpCode::set, "a")}), "!clocks_differ");

  // It was prepared before the stream began, and its coordinator saw no need for a timestamp.
  ASSERT_TRUE(prepare(*shard, 2, command({on(OpCode::set, "a")})));
  resolve(*shard, 2, "a", {.commits = true, .timestamp = codec::kUnorderedTimestamp});
  EXPECT_EQ(read_on(*shard), "!cursor_too_old");
}

TEST_F(ChangeLogTest, AnIdleShardWakesOnlyToTrimAndThenSleepsForGood) {
  StateMachine& machine = shard->machine();
  shard->run(on(OpCode::set, "k"));
  EXPECT_EQ(machine.expired_command(machine.log_time(), 10), "");
  const base::WallTime due = machine.idle_until();
  EXPECT_EQ(due.as_milliseconds(), shard->now_ms + kKeptMs + (kKeptMs / 8));
  const auto earlier = base::WallTime::from_milliseconds(due.as_milliseconds() - 1);
  EXPECT_EQ(machine.expired_command(earlier, 10), "");
  shard->now_ms = due.as_milliseconds();
  shard->apply({}, {machine.expired_command(due, 10)});
  EXPECT_EQ(read_on(*shard), "!cursor_too_old");
  EXPECT_GT(machine.idle_until().as_milliseconds(), shard->now_ms + codec::kRetentionMsMax);
  cursor = log().status().latest_change;
  EXPECT_THAT(take_kinds(), ElementsAre());
}

TEST_F(ChangeLogTest, EndingTheStreamDeletesItsRowsAndInvalidatesCursors) {
  shard->run(on(OpCode::set, "k"));
  log().retain(0);
  shard->run(on(OpCode::set, "k"));
  EXPECT_EQ(read_on(*shard), "!no_change_stream");
  ASSERT_TRUE(shard->machine().write_out().has_value());
  EXPECT_EQ(stored_change_rows(world), 0U);
  log().retain(kKeptMs);
  EXPECT_EQ(read_on(*shard), "!cursor_too_old");
}

TEST_F(ChangeLogTest, AMergeWithAShardWithoutAStreamInterruptsIt) {
  for (const bool is_left_off : {false, true}) {
    const std::uint64_t id = is_left_off ? 3 : 4;
    std::unique_ptr<Replica> right;
    mvcc::split_off(world, *shard, right, id, "m");
    cursor = log().status().now;
    Log{is_left_off ? *shard : *right}.retain(0);
    shard->now_ms += 10;
    mvcc::merge_into(*shard, 2, *right, id);
    EXPECT_EQ(read_on(*shard), "!cursor_too_old");
    EXPECT_EQ(shard->machine().changes_ms(kInPieces), kKeptMs);
  }
}

// The lost replicas had closed a later timestamp than the survivor knows of.
TEST_F(ChangeLogTest, UnsafeRecoveryInvalidatesCursorsBeyondTheSurvivorsClock) {
  ASSERT_TRUE(shard->machine().recover_as(model::ShardId(3), nullptr).has_value());
  const std::unique_ptr<Replica> successor = mvcc::open_shard(world, 3);
  successor->now_ms = shard->now_ms + 60'000;
  cursor = (successor->now_ms + 5000) * codec::kTimestampsPerMs;
  Log{*successor}.close(cursor + 1);
  EXPECT_EQ(read_on(*successor), "!cursor_too_old");
}

TEST_F(ChangeLogTest, TheStreamOfAMigrationsTargetBeginsWhenItOpens) {
  const FencedPlace target{.replica = shard.get(), .keyspace = kInPieces};
  target.expect_set({.state = FenceState::filling, .epoch = 1, .attempt = 1});
  EXPECT_EQ(log().close(cursor), "!gate_closed");
  EXPECT_EQ(shard->read(on(OpCode::change_log_status, "")), "!gate_closed");
  EXPECT_THAT(log().retain(kKeptMs + 1), StartsWith("["));
  cursor += 3'000'000;  // a reader of the source had closed it
  target.expect_set({.state = FenceState::open, .epoch = 1, .attempt = 1, .timestamp = cursor + 1});
  EXPECT_EQ(read_on(*shard), "!cursor_too_old");
  shard->run(on(OpCode::set, "k"));
  EXPECT_GT(log().status().latest_change, log().status().complete_after);
}

TEST_F(ChangeLogTest, AFlushKeepsTheLogAndPassesAFullDisk) {
  shard->run(on(OpCode::set, "k"));
  mvcc::flush_piece(*shard, log().status().now);
  EXPECT_THAT(take_kinds(), ElementsAre(ChangeKind::put, ChangeKind::flush));
  EXPECT_TRUE(codec::only_removes(
      command({on(OpCode::close_timestamp, ""), on(OpCode::retain_changes, "")})));
}

TEST_F(ChangeLogTest, WrongRequestsAreRefused) {
  EXPECT_EQ(log().close(cursor + (2 * codec::kTimestampSkewMax)), "!clocks_differ");
  EXPECT_EQ(shard->read(on(OpCode::read_changes, "", "no cursor")), "!bad_arguments");
  std::string storage;
  const codec::ReadChangesStep step{.keyspace = kInPieces, .after = ChangeRowId::end_of(cursor)};
  EXPECT_EQ(shard->run(step.encode(storage)), "!bad_arguments");
  EXPECT_EQ(text_of(log().read({.timestamp = -1}, cursor)), "!cursor_too_old");
  EXPECT_EQ(text_of(log().read({.timestamp = cursor, .sequence = 1}, cursor)), "!cursor_too_old");
  EXPECT_THAT(text_of(log().read(ChangeRowId::end_of(cursor), -5)), StartsWith("["));
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
