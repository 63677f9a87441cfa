// Tests of MVCC timestamps and retention, in one or two shards.
#include "storage/kv/dump.h"
#include "storage/kv/mvcc/mvcc_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::kv::testing::mvcc {
namespace {

using ::testing::StartsWith;

class MvccTest : public ::testing::Test {
 protected:
  MvccTest() { shard->define(all_keys()); }

  static Operation on(OpCode code, base::ByteView key, base::ByteView value = {}) {
    return {.code = code, .keyspace = kInPieces, .key = key, .value = value};
  }
  [[nodiscard]] codec::Timestamp now() const { return shard->now_ms * codec::kTimestampsPerMs; }
  std::string get(codec::Timestamp timestamp, base::ByteView key, Replica* other = nullptr) {
    return text_of(read_as_of(other == nullptr ? *shard : *other, timestamp, on(OpCode::get, key)));
  }
  void hold(std::int64_t ms, codec::Timestamp from = 0) {
    shard->run(
        {.code = OpCode::retain_history, .keyspace = kInPieces, .number = ms, .number2 = from});
  }
  void prepare(base::ByteView key, base::ByteView value) {
    shard->run({{.code = OpCode::prepare, .keyspace = kInPieces, .key2 = name},
                on(OpCode::set, key, value)});
  }
  void resolve(base::ByteView key, codec::Timestamp timestamp) {
    Operation step = on(OpCode::resolve, key, id);
    step.flags = codec::kResolveCommitted;
    step.number = timestamp;
    shard->run(step);
  }
  std::string commit(codec::Timestamp latest, codec::Timestamp earliest, std::uint32_t flags = 0) {
    return shard->run({{.code = OpCode::commit,
                        .keyspace = kInPieces,
                        .flags = flags,
                        .number = latest,
                        .number2 = earliest,
                        .key = "a",
                        .key2 = name},
                       on(OpCode::set, "a", "committed")});
  }
  void crash() {
    ASSERT_TRUE(shard->machine().write_out().has_value());
    world.checkpoint();
    shard->stop();
    world.crash();
    shard->restart();
  }

  World world;
  std::unique_ptr<Replica> shard = open_shard(world, 2);
  const std::string id = std::string(codec::kTransactionIdBytes, '1');
  const std::string name =
      codec::encode_txn_meta({.id = id, .primary_key = {kInPieces, "a"}, .expiry_ms = 9'000'000});
};

TEST_F(MvccTest, NothingIsKeptUnlessSomebodyAsks) {
  shard->run(on(OpCode::set, "k", "1"));
  shard->advance_time(5);
  shard->run(on(OpCode::set, "k", "2"));
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
  ASSERT_TRUE(shard->machine().write_out().has_value());
  EXPECT_EQ(rows_in_history(world), 0U);
  set_retention(*shard, kHourMs);
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
  EXPECT_EQ(shard->machine().history_ms(), kHourMs);
}

TEST_F(MvccTest, ATimestampIsReadOnlyWhenTheLogHasClosedIt) {
  set_retention(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "1"));
  const codec::Timestamp ahead = now() + 700;
  EXPECT_EQ(get(now(), "k"), "!not_closed");
  close(*shard, ahead);
  EXPECT_EQ(get(ahead, "k"), "\"1\"");
  crash();
  std::unique_ptr<Replica> child;
  split_off(world, *shard, child, 3, "j");
  child->run(on(OpCode::set, "k", "2"));  // at a log time before that timestamp
  EXPECT_EQ(get(ahead, "k", child.get()), "\"1\"");
  close(*child, ahead + 9000);
  merge_into(*shard, 2, *child, 3);
  shard->run(on(OpCode::set, "k", "3"));
  EXPECT_EQ(get(ahead + 9000, "k"), "\"2\"");
}

TEST_F(MvccTest, AMergeKeepsOnlyWhatBothHave) {
  std::unique_ptr<Replica> child;
  split_off(world, *shard, child, 3, "j");
  set_retention(*shard, kHourMs);
  const codec::Timestamp before = now();
  shard->advance_time(10);
  EXPECT_EQ(get(before, "a"), "nil");
  merge_into(*shard, 2, *child, 3);
  EXPECT_EQ(get(before, "a"), "!past_is_gone");
  EXPECT_EQ(status_of(*shard).since, now());
}

TEST_F(MvccTest, ATransactionIsSeenFromItsTimestampOnAndAwaitedUntilThatIsKnown) {
  set_retention(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "old"));
  shard->advance_time(1);
  const codec::Timestamp prepared = now();
  prepare("k", "new");
  shard->advance_time(50);
  EXPECT_EQ(get(prepared - 1, "k"), "\"old\"");
  EXPECT_THAT(get(prepared, "k"), StartsWith("!claimed"));
  EXPECT_THAT(text_of(read_as_of(*shard, prepared, on(OpCode::count, ""))), StartsWith("!claimed"));
  EXPECT_EQ(get(prepared, "other"), "nil");
  shard->run(on(OpCode::remove_expired, "k"));
  resolve("k", prepared + 5000);
  EXPECT_EQ(get(prepared + 4999, "k"), "\"old\"");
  EXPECT_EQ(get(prepared + 5000, "k"), "\"new\"");
}

// Both values have the entry's version. A transaction whose snapshot lies between them must not
// overwrite the second value, which it has not seen.
TEST_F(MvccTest, AKeyCreatedAndReplacedByOneEntryAtALaterTimestampFailsTheReadSetCheck) {
  const std::unique_ptr<Replica> meta_shard = open_shard(world, 1);
  set_retention(*meta_shard, kHourMs);
  const model::KeyspaceId other(2);
  const Operation set = op(OpCode::set, "k", "v");
  const Operation swap{.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = other};
  const auto write_as_of = [&](codec::Timestamp timestamp) {
    close(*meta_shard, timestamp);
    Operation guard = op(OpCode::check_version, "k");
    guard.number =
        std::stoll(text_of(read_as_of(*meta_shard, timestamp, op(OpCode::key_read_version, "k"))));
    return meta_shard->run({guard, set});
  };
  for (const std::string& first : {command({set}), command({swap})}) {
    for (const std::string& second :
         {command({set}), command({swap}), command({op(OpCode::flush_keyspace), set})}) {
      meta_shard->run({set, {.code = OpCode::set, .keyspace = other, .key = "k"}});
      const codec::Timestamp between = status_of(*meta_shard).now;
      const Operation closing{
          .code = OpCode::retain_history, .keyspace = kSpace, .expiry_ms = between};
      meta_shard->apply({}, {first, command({closing}), second});
      EXPECT_EQ(write_as_of(between), "aborted");
      EXPECT_EQ(write_as_of(between + 1), "nil ok");
    }
  }
}

TEST_F(MvccTest, WritesAfterATransactionHaveNoEarlierTimestamp) {
  set_retention(*shard, kHourMs);
  prepare("k", "staged");
  const codec::Timestamp ahead = now() + 2'000'000;
  resolve("k", ahead);
  shard->advance_time(1000);
  shard->run(on(OpCode::set, "k", "later"));
  close(*shard, ahead);
  EXPECT_EQ(get(ahead, "k"), "\"later\"");
  EXPECT_EQ(get(ahead - 1, "k"), "nil");
}

// This happens when a slow clock is corrected, or a leader with a better clock takes over.
TEST_F(MvccTest, AStepOfTheLogTimeCarriesNoTimestampAhead) {
  set_retention(*shard, kHourMs);
  close(*shard, now() + (kHourMs * codec::kTimestampsPerMs), codec::kRetainAnySkew);
  shard->advance_time(kHourMs + 1);
  EXPECT_EQ(status_of(*shard).now, now());
}

TEST_F(MvccTest, ATimestampFarAheadDoesNotAgeTheHistory) {
  set_retention(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "then"));
  const codec::Timestamp then = now();
  close(*shard, then + (2 * kHourMs * codec::kTimestampsPerMs), codec::kRetainAnySkew);
  shard->run(on(OpCode::set, "k", "since"));
  EXPECT_EQ(get(then, "k"), "\"then\"");
}

TEST_F(MvccTest, ATimestampFarAheadIsNotTakenOver) {
  const codec::Timestamp far = now() + codec::kTimestampSkewMax + 1;
  EXPECT_EQ(close(*shard, far), "!clocks_differ");
  EXPECT_EQ(commit(far, far, codec::kNeedsTimestamp), "!clocks_differ");
  EXPECT_EQ(commit(far, far), "ok 1 ok");  // no shard retains history, so no timestamp is needed
  set_retention(*shard, kHourMs);
  EXPECT_EQ(commit(far, far), "!clocks_differ");
  EXPECT_EQ(commit(now(), now() - codec::kTimestampSkewMax - 1), "!clocks_differ");
  EXPECT_EQ(status_of(*shard).now, now());
  EXPECT_EQ(commit(now() + 7, now()), "ok " + std::to_string(now() + 7) + " ok");
  close(*shard, far, codec::kRetainAnySkew);
  EXPECT_EQ(status_of(*shard).now, far + 1);
}

TEST_F(MvccTest, ATransactionWithoutATimestampEndsAHistoryThatWasBegunMeanwhile) {
  prepare("k", "new");
  set_retention(*shard, kHourMs);
  const codec::Timestamp between = now();
  shard->advance_time(10);
  resolve("k", codec::kUnorderedTimestamp);
  EXPECT_EQ(get(between, "k"), "!past_is_gone");
}

TEST_F(MvccTest, AHoldKeepsItsTimestampForItsTimeAndNoLonger) {
  hold(10'000);
  const codec::Timestamp first = now();
  // More holds than a shard stores separately.
  for (int i = 0; i < 99; ++i) {
    shard->advance_time(100);
    shard->run(on(OpCode::set, "k", "later"));
    hold(10'000);
    EXPECT_EQ(get(first, "k"), "nil");
  }
  for (int i = 0; i < 300; ++i) {
    shard->advance_time(100);
    hold(10'000);
    EXPECT_LE(status_of(*shard).since, now() - 9'900'000);
  }
  EXPECT_GT(status_of(*shard).since, now() - 20'000'000);
  shard->advance_time(10'000);
  EXPECT_EQ(status_of(*shard).since, 0);
  collect_all(*shard);
  EXPECT_EQ(rows_in_history(world), 0U);
}

TEST_F(MvccTest, AnOwnerEndsItsOwnHoldAndNoOther) {
  const auto hold_for = [this](base::ByteView owner, std::int64_t ms) {
    shard->run(
        {.code = OpCode::retain_history, .keyspace = kInPieces, .number = ms, .key2 = owner});
  };
  hold_for("first", kHourMs);
  shard->advance_time(10);
  const codec::Timestamp second = now();
  hold_for("second", 1000);
  crash();
  hold_for("first", 0);
  EXPECT_EQ(status_of(*shard).since, second);
  hold_for("second", 0);
  EXPECT_EQ(status_of(*shard).since, 0);
}

TEST_F(MvccTest, AHoldReachesBackAsFarAsThePolicyHasKept) {
  set_retention(*shard, 1000);
  shard->advance_time(5000);
  hold(kHourMs, 1);
  const codec::Timestamp since = now() - 1'000'000;
  shard->advance_time(5000);
  EXPECT_EQ(status_of(*shard).since, since);
}

TEST_F(MvccTest, OldVersionsOfAHotKeyGoWithTheirTime) {
  set_retention(*shard, 6000);
  for (int i = 0; i < 3000; ++i) {
    shard->now_ms += 10;
    shard->run(on(OpCode::set, "hot", std::to_string(i)));
  }
  collect_all(*shard);
  EXPECT_EQ(rows_in_history(world), 600U);
  EXPECT_EQ(get(now() - 6'000'000, "hot"), "\"2399\"");
}

TEST_F(MvccTest, TheKeysOfALargeFlushAreKeptSomeAtATime) {
  const std::string value(100'000, 'v');
  for (int i = 0; i < 20; ++i) {
    shard->run(on(OpCode::set, std::to_string(i), value));
  }
  set_retention(*shard, kHourMs);
  shard->advance_time(1);
  ASSERT_TRUE(shard->machine().write_out().has_value());
  world.checkpoint();
  EXPECT_GE(flush_piece(*shard, now()), 3);
  shard->advance_time(1);
  // A restarting node applies its log in one call.
  shard->stop();
  world.crash();
  shard->restart();
  EXPECT_EQ(text_of(read_as_of(*shard, now() - 1001, on(OpCode::count, ""))), "20");
  EXPECT_EQ(text_of(read_as_of(*shard, now() - 1000, on(OpCode::count, ""))), "0");
}

TEST_F(MvccTest, AFlushWithoutAShardLockEndsTheHistory) {
  set_retention(*shard, kHourMs);
  shard->advance_time(5);
  shard->run(on(OpCode::flush_keyspace, ""));
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
}

TEST_F(MvccTest, WhatIsOnlyADryRunLeavesNoOldVersion) {
  set_retention(*shard, kHourMs);
  shard->run({{.code = OpCode::prepare, .keyspace = kInPieces, .key2 = name},
              on(OpCode::append, "k", "tried")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  EXPECT_EQ(rows_in_history(world), 0U);
}

TEST_F(MvccTest, KeysExpireByTheLogTimeHoweverFarATimestampIsAhead) {
  set_retention(*shard, kHourMs);
  Operation set = on(OpCode::set_for, "k", "lives");
  set.expiry_ms = 600'000;
  shard->run(set);
  const codec::Timestamp ahead = now() + (kHourMs * codec::kTimestampsPerMs);
  close(*shard, ahead, codec::kRetainAnySkew);
  const Operation as_of{
      .code = OpCode::as_of, .keyspace = kInPieces, .number = ahead, .expiry_ms = shard->now_ms};
  EXPECT_EQ(text_of(results_of(*shard, {as_of, on(OpCode::get, "k")})), "ok \"lives\"");
  std::string bytes;
  rdb::FileWriter file([&bytes](base::ByteView more) {
    bytes.append(more);
    return base::Status();
  });
  ASSERT_FALSE(Dump::of_rows(world.engine(), all_keys(), ahead)
                   .value()
                   ->write_more(kInPieces, 0, file)
                   .value());
  EXPECT_THAT(bytes, ::testing::HasSubstr("lives"));
}

TEST_F(MvccTest, AShardThatIsRecoveredByForceHasNoHistory) {
  set_retention(*shard, kHourMs);
  const codec::Timestamp read = now();
  close(*shard, read + 5);
  ASSERT_TRUE(shard->machine().recover_as(model::ShardId(3), nullptr).has_value());
  const std::unique_ptr<Replica> successor = open_shard(world, 3);
  EXPECT_EQ(get(read, "k", successor.get()), "!past_is_gone");
  EXPECT_EQ(status_of(*successor).now, read + 6);
}

TEST_F(MvccTest, WrongQuestionsAreRefused) {
  set_retention(*shard, kHourMs);
  const codec::Timestamp then = now();
  shard->advance_time(1);
  EXPECT_EQ(text_of(read_as_of(*shard, then, on(OpCode::set, "k"))), "!bad_arguments");
  EXPECT_EQ(text_of(read_as_of(*shard, then, op(OpCode::get, "k"))), "!wrong_shard");
  EXPECT_EQ(get(-5, "k"), "!past_is_gone");
  EXPECT_EQ(shard->run(on(OpCode::as_of, "")), "!bad_arguments");
  EXPECT_EQ(shard->run(on(OpCode::choose_snapshot_timestamp, "")), "!bad_arguments");
  Operation rows{.code = OpCode::mvcc_rows, .keyspace = kInPieces, .number = then, .key2 = "\x09"};
  EXPECT_EQ(shard->read(rows), "!bad_arguments");
  rows.key2 = {};
  rows.number2 = then - 1;
  EXPECT_EQ(shard->read(rows), "!past_is_gone");
}

}  // namespace
}  // namespace ostraka::kv::testing::mvcc
