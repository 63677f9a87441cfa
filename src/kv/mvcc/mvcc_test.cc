// Moments and what is kept of the past, in one shard or two.
#include "kv/dump.h"
#include "kv/mvcc/mvcc_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::kv::testing::past {
namespace {

using ::testing::StartsWith;

class PastTest : public ::testing::Test {
 protected:
  PastTest() { shard->define(all_keys()); }

  static Operation on(OpCode code, base::ByteView key, base::ByteView value = {}) {
    return {.code = code, .keyspace = kInPieces, .key = key, .value = value};
  }
  [[nodiscard]] codec::Moment now() const { return shard->now_ms * codec::kMomentsPerMs; }
  std::string get(codec::Moment moment, base::ByteView key, Replica* other = nullptr) {
    return text_of(read_as_of(other == nullptr ? *shard : *other, moment, on(OpCode::get, key)));
  }
  void hold(std::int64_t ms, codec::Moment from = 0) {
    shard->run({.code = OpCode::keep_past, .keyspace = kInPieces, .number = ms, .number2 = from});
  }
  void stage(base::ByteView key, base::ByteView value) {
    shard->run({{.code = OpCode::stage, .keyspace = kInPieces, .key2 = name},
                on(OpCode::set, key, value)});
  }
  void release(base::ByteView key, codec::Moment moment) {
    Operation step = on(OpCode::release, key, id);
    step.flags = codec::kReleaseCommitted;
    step.number = moment;
    shard->run(step);
  }
  std::string commit(codec::Moment latest, codec::Moment earliest, std::uint32_t flags = 0) {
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
      codec::encode_name({.id = id, .anchor = {kInPieces, "a"}, .deadline_ms = 9'000'000});
};

TEST_F(PastTest, NothingIsKeptUnlessSomebodyAsks) {
  shard->run(on(OpCode::set, "k", "1"));
  shard->advance_time(5);
  shard->run(on(OpCode::set, "k", "2"));
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
  ASSERT_TRUE(shard->machine().write_out().has_value());
  EXPECT_EQ(rows_in_history(world), 0U);
  set_policy(*shard, kHourMs);
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
  EXPECT_EQ(shard->machine().history_ms(), kHourMs);
}

TEST_F(PastTest, AMomentIsReadOnlyWhenTheLogHasClosedIt) {
  set_policy(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "1"));
  const codec::Moment ahead = now() + 700;
  EXPECT_EQ(get(now(), "k"), "!not_closed");
  close(*shard, ahead);
  EXPECT_EQ(get(ahead, "k"), "\"1\"");
  crash();
  std::unique_ptr<Replica> child;
  split_off(world, *shard, child, 3, "j");
  child->run(on(OpCode::set, "k", "2"));  // at a log time in front of that moment
  EXPECT_EQ(get(ahead, "k", child.get()), "\"1\"");
  close(*child, ahead + 9000);
  merge_into(*shard, 2, *child, 3);
  shard->run(on(OpCode::set, "k", "3"));
  EXPECT_EQ(get(ahead + 9000, "k"), "\"2\"");
}

TEST_F(PastTest, AMergeKeepsOnlyWhatBothHave) {
  std::unique_ptr<Replica> child;
  split_off(world, *shard, child, 3, "j");
  set_policy(*shard, kHourMs);
  const codec::Moment before = now();
  shard->advance_time(10);
  EXPECT_EQ(get(before, "a"), "nil");
  merge_into(*shard, 2, *child, 3);
  EXPECT_EQ(get(before, "a"), "!past_is_gone");
  EXPECT_EQ(status_of(*shard).since, now());
}

TEST_F(PastTest, ATransactionIsSeenFromItsMomentOnAndAwaitedUntilThatIsKnown) {
  set_policy(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "old"));
  shard->advance_time(1);
  const codec::Moment staged = now();
  stage("k", "new");
  shard->advance_time(50);
  EXPECT_EQ(get(staged - 1, "k"), "\"old\"");
  EXPECT_THAT(get(staged, "k"), StartsWith("!claimed"));
  EXPECT_THAT(text_of(read_as_of(*shard, staged, on(OpCode::count, ""))), StartsWith("!claimed"));
  EXPECT_EQ(get(staged, "other"), "nil");
  shard->run(on(OpCode::remove_expired, "k"));
  release("k", staged + 5000);
  EXPECT_EQ(get(staged + 4999, "k"), "\"old\"");
  EXPECT_EQ(get(staged + 5000, "k"), "\"new\"");
}

// Both values have the entry's version. A transaction on a snapshot between them must not write
// over the second one, which it has not seen.
TEST_F(PastTest, WhatAnEntryMakesAndReplacesAtALaterMomentPassesNoGuard) {
  const std::unique_ptr<Replica> home = open_shard(world, 1);
  set_policy(*home, kHourMs);
  const model::KeyspaceId other(2);
  const Operation set = op(OpCode::set, "k", "v");
  const Operation swap{.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = other};
  const auto write_as_of = [&](codec::Moment moment) {
    close(*home, moment);
    Operation guard = op(OpCode::check_version, "k");
    guard.number = std::stoll(text_of(read_as_of(*home, moment, op(OpCode::key_stamp, "k"))));
    return home->run({guard, set});
  };
  for (const std::string& first : {command({set}), command({swap})}) {
    for (const std::string& second :
         {command({set}), command({swap}), command({op(OpCode::flush_keyspace), set})}) {
      home->run({set, {.code = OpCode::set, .keyspace = other, .key = "k"}});
      const codec::Moment between = status_of(*home).now;
      const Operation closing{
          .code = OpCode::keep_past, .keyspace = kSpace, .deadline_ms = between};
      home->apply({}, {first, command({closing}), second});
      EXPECT_EQ(write_as_of(between), "aborted");
      EXPECT_EQ(write_as_of(between + 1), "nil ok");
    }
  }
}

TEST_F(PastTest, WritesBehindATransactionHaveNoEarlierMoment) {
  set_policy(*shard, kHourMs);
  stage("k", "staged");
  const codec::Moment ahead = now() + 2'000'000;
  release("k", ahead);
  shard->advance_time(1000);
  shard->run(on(OpCode::set, "k", "later"));
  close(*shard, ahead);
  EXPECT_EQ(get(ahead, "k"), "\"later\"");
  EXPECT_EQ(get(ahead - 1, "k"), "nil");
}

// As when a clock that was behind is put right, or a leader with a better one comes.
TEST_F(PastTest, AStepOfTheLogTimeCarriesNoMomentAhead) {
  set_policy(*shard, kHourMs);
  close(*shard, now() + (kHourMs * codec::kMomentsPerMs), codec::kPastAnyDistance);
  shard->advance_time(kHourMs + 1);
  EXPECT_EQ(status_of(*shard).now, now());
}

TEST_F(PastTest, AMomentFarAheadDoesNotAgeTheHistory) {
  set_policy(*shard, kHourMs);
  shard->run(on(OpCode::set, "k", "then"));
  const codec::Moment then = now();
  close(*shard, then + (2 * kHourMs * codec::kMomentsPerMs), codec::kPastAnyDistance);
  shard->run(on(OpCode::set, "k", "since"));
  EXPECT_EQ(get(then, "k"), "\"then\"");
}

TEST_F(PastTest, AMomentFarAheadIsNotTakenOver) {
  const codec::Moment far = now() + codec::kMomentsApartMax + 1;
  EXPECT_EQ(close(*shard, far), "!clocks_differ");
  EXPECT_EQ(commit(far, far, codec::kNeedsMoment), "!clocks_differ");
  EXPECT_EQ(commit(far, far), "ok 1 ok");  // nobody keeps a past: it needs no moment
  set_policy(*shard, kHourMs);
  EXPECT_EQ(commit(far, far), "!clocks_differ");
  EXPECT_EQ(commit(now(), now() - codec::kMomentsApartMax - 1), "!clocks_differ");
  EXPECT_EQ(status_of(*shard).now, now());
  EXPECT_EQ(commit(now() + 7, now()), "ok " + std::to_string(now() + 7) + " ok");
  close(*shard, far, codec::kPastAnyDistance);
  EXPECT_EQ(status_of(*shard).now, far + 1);
}

TEST_F(PastTest, ATransactionWithoutAMomentEndsAPastThatWasBegunMeanwhile) {
  stage("k", "new");
  set_policy(*shard, kHourMs);
  const codec::Moment between = now();
  shard->advance_time(10);
  release("k", codec::kTimeless);
  EXPECT_EQ(get(between, "k"), "!past_is_gone");
}

TEST_F(PastTest, AHoldKeepsItsMomentForItsTimeAndNoLonger) {
  hold(10'000);
  const codec::Moment first = now();
  // More than a shard keeps apart.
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

TEST_F(PastTest, AnOwnerEndsItsOwnHoldAndNoOther) {
  const auto hold_for = [this](base::ByteView owner, std::int64_t ms) {
    shard->run({.code = OpCode::keep_past, .keyspace = kInPieces, .number = ms, .key2 = owner});
  };
  hold_for("first", kHourMs);
  shard->advance_time(10);
  const codec::Moment second = now();
  hold_for("second", 1000);
  crash();
  hold_for("first", 0);
  EXPECT_EQ(status_of(*shard).since, second);
  hold_for("second", 0);
  EXPECT_EQ(status_of(*shard).since, 0);
}

TEST_F(PastTest, AHoldReachesBackAsFarAsThePolicyHasKept) {
  set_policy(*shard, 1000);
  shard->advance_time(5000);
  hold(kHourMs, 1);
  const codec::Moment since = now() - 1'000'000;
  shard->advance_time(5000);
  EXPECT_EQ(status_of(*shard).since, since);
}

TEST_F(PastTest, FormerRowsOfAHotKeyGoWithTheirTime) {
  set_policy(*shard, 6000);
  for (int i = 0; i < 3000; ++i) {
    shard->now_ms += 10;
    shard->run(on(OpCode::set, "hot", std::to_string(i)));
  }
  collect_all(*shard);
  EXPECT_EQ(rows_in_history(world), 600U);
  EXPECT_EQ(get(now() - 6'000'000, "hot"), "\"2399\"");
}

TEST_F(PastTest, TheKeysOfALargeFlushAreKeptSomeAtATime) {
  const std::string value(100'000, 'v');
  for (int i = 0; i < 20; ++i) {
    shard->run(on(OpCode::set, std::to_string(i), value));
  }
  set_policy(*shard, kHourMs);
  shard->advance_time(1);
  ASSERT_TRUE(shard->machine().write_out().has_value());
  world.checkpoint();
  EXPECT_GE(flush_piece(*shard, now()), 3);
  shard->advance_time(1);
  // A node that starts applies its log in one go.
  shard->stop();
  world.crash();
  shard->restart();
  EXPECT_EQ(text_of(read_as_of(*shard, now() - 1001, on(OpCode::count, ""))), "20");
  EXPECT_EQ(text_of(read_as_of(*shard, now() - 1000, on(OpCode::count, ""))), "0");
}

TEST_F(PastTest, AFlushWithoutASealEndsThePast) {
  set_policy(*shard, kHourMs);
  shard->advance_time(5);
  shard->run(on(OpCode::flush_keyspace, ""));
  EXPECT_EQ(get(now() - 1, "k"), "!past_is_gone");
}

TEST_F(PastTest, WhatIsOnlyTriedLeavesNoFormerRow) {
  set_policy(*shard, kHourMs);
  shard->run({{.code = OpCode::stage, .keyspace = kInPieces, .key2 = name},
              on(OpCode::append, "k", "tried")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  EXPECT_EQ(rows_in_history(world), 0U);
}

TEST_F(PastTest, KeysExpireByTheLogTimeHoweverFarAMomentIsAhead) {
  set_policy(*shard, kHourMs);
  Operation set = on(OpCode::set_for, "k", "lives");
  set.deadline_ms = 600'000;
  shard->run(set);
  const codec::Moment ahead = now() + (kHourMs * codec::kMomentsPerMs);
  close(*shard, ahead, codec::kPastAnyDistance);
  const Operation as_of{
      .code = OpCode::as_of, .keyspace = kInPieces, .number = ahead, .deadline_ms = shard->now_ms};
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

TEST_F(PastTest, AShardThatIsRecoveredByForceHasNoPast) {
  set_policy(*shard, kHourMs);
  const codec::Moment read = now();
  close(*shard, read + 5);
  ASSERT_TRUE(shard->machine().succeed(model::ShardId(3), nullptr).has_value());
  const std::unique_ptr<Replica> successor = open_shard(world, 3);
  EXPECT_EQ(get(read, "k", successor.get()), "!past_is_gone");
  EXPECT_EQ(status_of(*successor).now, read + 6);
}

TEST_F(PastTest, WrongQuestionsAreRefused) {
  set_policy(*shard, kHourMs);
  const codec::Moment then = now();
  shard->advance_time(1);
  EXPECT_EQ(text_of(read_as_of(*shard, then, on(OpCode::set, "k"))), "!bad_arguments");
  EXPECT_EQ(text_of(read_as_of(*shard, then, op(OpCode::get, "k"))), "!wrong_shard");
  EXPECT_EQ(get(-5, "k"), "!past_is_gone");
  EXPECT_EQ(shard->run(on(OpCode::as_of, "")), "!bad_arguments");
  EXPECT_EQ(shard->run(on(OpCode::fix_moment, "")), "!bad_arguments");
  Operation rows{.code = OpCode::past_rows, .keyspace = kInPieces, .number = then, .key2 = "\x09"};
  EXPECT_EQ(shard->read(rows), "!bad_arguments");
  rows.key2 = {};
  rows.number2 = then - 1;
  EXPECT_EQ(shard->read(rows), "!past_is_gone");
}

}  // namespace
}  // namespace ostraka::kv::testing::past
