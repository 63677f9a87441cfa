// Tests the transaction steps in one shard: their results, their conflicts with plain commands, and
// that their state survives restarts, splits and merges.
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "storage/kv/checkpoint_rows.h"
#include "storage/kv/dry_run.h"
#include "storage/kv/test_world.h"
#include "storage/kv/unresolved_txns.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using ::testing::StartsWith;

class StepsTest : public ::testing::Test {
 protected:
  static constexpr model::KeyspaceId kPieces = model::kPartitionedFirst;
  static constexpr model::ShardId kFirst{2};
  static constexpr model::ShardId kSecond{3};

  struct Who {
    Who(char letter, const std::string& primary_key, bool locks_shards = false,
        std::vector<std::string> participant_keys = {})
        : id(codec::kTransactionIdBytes, letter),
          primary_key_name(primary_key),
          name(codec::encode_txn_meta({.id = id,
                                       .primary_key = {.keyspace = kPieces, .key = primary_key},
                                       .expiry_ms = 1'010'000,
                                       .locks_shards = locks_shards,
                                       .participant_keys = std::move(participant_keys)})) {}
    std::string id;
    std::string primary_key_name;
    std::string name;
  };

  StepsTest() {
    shard->define({.keyspace = kPieces,
                   .partition = model::Partition::range,
                   .lower = {},
                   .upper = {},
                   .epoch = model::Epoch(1)});
    codec::append_qualified_key(elsewhere, kPieces, "far");
  }

  std::unique_ptr<Replica> open_keyspace_shard(model::ShardId id) {
    return std::make_unique<Replica>(
        world, id, SessionLimits(),
        StateMachineOptions{.learns_bounds = true, .write_behind_bytes = 1U << 20});
  }
  static Operation on(OpCode code, base::ByteView key, base::ByteView value = {},
                      std::int64_t number = 0, std::uint32_t flags = 0) {
    return {.code = code,
            .keyspace = kPieces,
            .flags = flags,
            .number = number,
            .key = key,
            .value = value};
  }
  static Operation named(OpCode code, const Who& who, base::ByteView value = {}) {
    return {.code = code,
            .keyspace = kPieces,
            .key = who.primary_key_name,
            .key2 = who.name,
            .value = value};
  }
  static Operation prepare(const Who& who) {
    return {.code = OpCode::prepare, .keyspace = kPieces, .key2 = who.name};
  }
  static Operation resolve(const Who& who, base::ByteView key,
                           std::uint32_t flags = codec::kResolveCommitted) {
    return on(OpCode::resolve, key, who.id, 0, flags);
  }
  static Operation lock(const Who& who, base::ByteView key, std::int64_t since,
                        std::uint32_t flags = 0) {
    return on(OpCode::lock, key, who.id, since, flags);
  }
  static Operation shard_lock(const Who& who, std::uint32_t flags = 0) {
    return {.code = OpCode::shard_lock, .keyspace = kPieces, .flags = flags, .key2 = who.name};
  }
  static Operation expiring(base::ByteView key, base::ByteView value, std::int64_t in_ms) {
    Operation set = on(OpCode::set_for, key, value);
    set.expiry_ms = in_ms;
    return set;
  }
  static auto is_locked() { return StartsWith("!claimed"); }
  std::string get(base::ByteView key) { return shard->read(on(OpCode::get, key)); }
  std::string turn(const Who& who, base::ByteView key) {
    return shard->read(on(OpCode::is_lock_granted, key, who.id));
  }
  std::string read_all(std::initializer_list<Operation> operations) {
    std::string results;
    EXPECT_TRUE(shard->machine().read(command(operations), results).has_value());
    return text_of(results);
  }
  UnresolvedTxns unresolved_txns() {
    return shard->machine().unresolved_txns(base::WallTime::from_milliseconds(shard->now_ms), 100);
  }
  void restart_from_engine() {
    ASSERT_TRUE(shard->machine().write_out().has_value());
    world.checkpoint();
    shard->stop();
    world.crash();
    shard->restart();
  }

  World world;
  std::unique_ptr<Replica> shard = open_keyspace_shard(kFirst);
  const Who one{'1', "a"};
  const Who two{'2', "z"};
  const Who three{'3', "a"};
  std::string elsewhere;
};

TEST_F(StepsTest, WhatIsPreparedIsAnsweredAtOnceAndDoneWhenResolved) {
  shard->run(on(OpCode::set, "k", "5"));
  EXPECT_EQ(shard->run({prepare(one), on(OpCode::increment, "k", {}, 2), on(OpCode::get, "k"),
                        on(OpCode::list_push, "k", "\1x")}),
            "ok -1000000000 7 \"7\" !wrong_type");
  EXPECT_THAT(get("k"), is_locked());
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "0")), is_locked());
  EXPECT_THAT(shard->run({prepare(two), on(OpCode::set, "free", "1"), on(OpCode::get, "k")}),
              is_locked());
  EXPECT_EQ(get("free"), "nil");

  EXPECT_EQ(shard->run(resolve(two, "k")), "ok");  // not its lock
  EXPECT_THAT(get("k"), is_locked());
  shard->run(resolve(one, "k"));
  shard->run(resolve(one, "k"));
  EXPECT_EQ(get("k"), "\"7\"");
  EXPECT_FALSE(unresolved_txns().has_unresolved);
}

TEST_F(StepsTest, AnAbortLeavesNothing) {
  const std::string before = shard->read(on(OpCode::key_read_version, "k"));
  shard->run({prepare(one), on(OpCode::set, "k", "1"), on(OpCode::remove, "k"),
              on(OpCode::set, "k", "2")});
  shard->run(resolve(one, "k", 0));
  EXPECT_EQ(shard->read(on(OpCode::key_read_version, "k")), before);
}

TEST_F(StepsTest, AKeyThatWasOnlyReadIsReadByAllAndWrittenByNobody) {
  EXPECT_EQ(shard->run({prepare(one), on(OpCode::check_version, "k")}), "ok -1000000000 nil");
  EXPECT_EQ(get("k"), "nil");
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "1")), is_locked());
}

// Otherwise a client could see the key expired and then read values from before the transaction.
TEST_F(StepsTest, AKeyThatWasOnlyReadIsNotSeenToExpire) {
  shard->run(expiring("lease", "mine", 100));
  shard->run({prepare(one), on(OpCode::get, "lease")});
  shard->advance_time(200);
  EXPECT_THAT(get("lease"), is_locked());
  shard->run(resolve(one, "lease"));
  EXPECT_EQ(get("lease"), "nil");
}

TEST_F(StepsTest, WhatWritesWillMakeCountsAgainstTheBoundOfLocks) {
  shard->run({prepare(one), on(OpCode::set_range, "k", "x", 130 << 20)});
  restart_from_engine();
  EXPECT_EQ(shard->run({prepare(two), on(OpCode::set, "j", "1")}), "!too_many_claims");
  shard->run(resolve(one, "k", 0));
  EXPECT_EQ(shard->run({prepare(two), on(OpCode::set, "j", "1")}), "ok -1000000000 ok");
}

// Its client has been told that each of them succeeds.
TEST_F(StepsTest, WritesThatWereViewedAreDoneAllOrNotAtAll) {
  shard->run(on(OpCode::set, "text", "x"));
  for (Operation step : {prepare(one), named(OpCode::commit, one, elsewhere)}) {
    step.flags = codec::kResultsReturned;
    EXPECT_EQ(shard->run({step, on(OpCode::set, "k", "1"), on(OpCode::increment, "text", {}, 1)}),
              "!too_long");
    EXPECT_EQ(get("k"), "nil");
    EXPECT_FALSE(unresolved_txns().has_unresolved);
  }
}

TEST_F(StepsTest, AFailedReadSetCheckPreparesNothing) {
  shard->run(on(OpCode::set, "k", "1"));
  EXPECT_EQ(shard->run({prepare(one), on(OpCode::set, "j", "1"), on(OpCode::check_version, "k")}),
            "aborted");
  EXPECT_EQ(shard->run({prepare(one), on(OpCode::set_if_absent_all, "k")}), "0");
  EXPECT_FALSE(unresolved_txns().has_unresolved);
}

TEST_F(StepsTest, ReadsThatMayBeOldPassWhatIsPrepared) {
  shard->run({prepare(one), on(OpCode::set, "k", "1")});
  std::string results;
  ASSERT_TRUE(shard->machine()
                  .read(command({on(OpCode::get, "k")}), results, nullptr, IntentCheck::ignored)
                  .has_value());
  EXPECT_EQ(text_of(results), "nil");
}

// Otherwise an expired counter would be recreated without a TTL and differ from the client's
// result.
TEST_F(StepsTest, WritesAreDoneAtTheTimeWhenTheyWerePrepared) {
  shard->run({expiring("k", "5", 100), expiring("other", "1", 100)});
  EXPECT_EQ(shard->run({prepare(one), on(OpCode::increment, "k", {}, 1), on(OpCode::persist, "k")}),
            "ok -1000000000 6 1");
  shard->advance_time(500);
  const auto now = base::WallTime::from_milliseconds(shard->now_ms);
  EXPECT_EQ(shard->machine().expired_command(now, 10),
            command({on(OpCode::remove_expired, "other")}));
  EXPECT_EQ(shard->run(on(OpCode::remove_expired, "k")), "0");
  shard->run(resolve(one, "k"));
  EXPECT_EQ(get("k"), "\"6\"");
  EXPECT_EQ(shard->machine().log_time(), now);
}

TEST_F(StepsTest, TheFirstDecisionStands) {
  EXPECT_EQ(shard->run({named(OpCode::commit, one, elsewhere), on(OpCode::set, "a", "1")}),
            "ok 1000000000 ok");
  EXPECT_EQ(shard->run(named(OpCode::check_status, one)), "1000000000");

  EXPECT_EQ(shard->run(named(OpCode::check_status, two)), "0");
  shard->run(on(OpCode::forget, "z", two.id));  // too early: its commit may still come
  restart_from_engine();
  EXPECT_THAT(shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "1")}),
              StartsWith("!too_late"));
  EXPECT_EQ(get("z"), "nil");
  EXPECT_EQ(shard->run(named(OpCode::check_status, one)), "1000000000");
}

TEST_F(StepsTest, AfterItsDeadlineNothingCommitsAndNoRecordIsNeeded) {
  shard->run(named(OpCode::check_status, two));
  shard->advance_time(10'001);
  EXPECT_EQ(unresolved_txns().aborted, std::vector{two.name});
  shard->run(on(OpCode::forget, "z", two.id));
  EXPECT_EQ(shard->run(named(OpCode::check_status, one)), "0");
  EXPECT_FALSE(unresolved_txns().has_unresolved);
  EXPECT_THAT(shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "1")}),
              StartsWith("!too_late"));
}

TEST_F(StepsTest, ACommitWithKeysOfOneShardLeavesNoRecord) {
  shard->run(lock(one, "a", 1));
  EXPECT_THAT(shard->run({named(OpCode::commit, three), on(OpCode::set, "a", "3")}), is_locked());
  EXPECT_EQ(shard->run({named(OpCode::commit, one), on(OpCode::set, "a", "1")}),
            "ok 1000000000 ok");
  EXPECT_FALSE(unresolved_txns().has_unresolved);
}

TEST_F(StepsTest, TheOlderGoesFirstButPassesNothingThatIsPrepared) {
  EXPECT_EQ(shard->run(lock(three, "k", 30)), "1");
  EXPECT_EQ(shard->run(lock(two, "k", 20)), "1");
  EXPECT_THAT(shard->run({prepare(three), on(OpCode::set, "k", "3")}), is_locked());
  EXPECT_EQ(shard->run({prepare(two), on(OpCode::set, "k", "2")}), "ok -1000000000 ok");
  EXPECT_EQ(shard->run(lock(one, "k", 10)), "0");
  restart_from_engine();

  const std::uint64_t awaited = shard->machine().await(kPieces, "k");
  shard->run(resolve(two, "k"));
  EXPECT_THAT(shard->told.awaited, ::testing::Contains(awaited));
  EXPECT_EQ(turn(one, "k") + turn(three, "k"), "10");
  EXPECT_EQ(shard->run(lock(two, "k", 20)), "0");
  shard->run(resolve(one, "k", 0));
  EXPECT_EQ(turn(two, "k") + turn(three, "k"), "10");
}

// Otherwise a hot key that once met a transaction would accept only one write per round forever.
TEST_F(StepsTest, LocksOfPlainCommandsLetAllPlainCommandsPass) {
  EXPECT_EQ(shard->run(lock(one, "k", 1, codec::kLockNonBlocking)), "1");
  EXPECT_EQ(shard->run(lock(two, "k", 2, codec::kLockNonBlocking)), "1");
  EXPECT_EQ(shard->run(lock(three, "k", 3)), "0");
  EXPECT_EQ(shard->run(on(OpCode::set, "k", "1")), "ok");
  shard->run({resolve(one, "k", 0), resolve(two, "k", 0)});
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "2")), is_locked());
  EXPECT_EQ(get("k"), "\"1\"");
}

TEST_F(StepsTest, OnlyWhatIsOverdueAndNotPreparedLapses) {
  shard->run({prepare(one), on(OpCode::set, "k", "1")});
  shard->run(lock(two, "k", 2));
  shard->run(lock(three, "k", 3));
  EXPECT_TRUE(unresolved_txns().prepared.empty() && unresolved_txns().expired_locks.empty());
  shard->advance_time(codec::kLockLeaseMs);
  shard->run(lock(three, "k", 3));
  EXPECT_TRUE(unresolved_txns().prepared.contains(one.name));
  EXPECT_EQ(unresolved_txns().expired_locks.size(), 1U);

  shard->run({resolve(one, "k", codec::kResolveExpired), resolve(two, "k", codec::kResolveExpired),
              resolve(three, "k", codec::kResolveExpired)});
  EXPECT_THAT(get("k"), is_locked());
  EXPECT_TRUE(unresolved_txns().expired_locks.empty());
  EXPECT_EQ(turn(three, "k"), "0");
}

TEST_F(StepsTest, APrepareMayAskForALongerLeaseWithinABound) {
  Operation slow = prepare(one);
  slow.number = std::numeric_limits<std::int64_t>::max();
  shard->run({slow, on(OpCode::set, "k", "1")});
  shard->advance_time(8999);
  EXPECT_TRUE(unresolved_txns().prepared.empty());
  shard->advance_time(1);
  EXPECT_TRUE(unresolved_txns().prepared.contains(one.name));
}

TEST_F(StepsTest, WhatFollowsARefusedCommandIsRefusedThoughTheLockIsGone) {
  const auto follows = [](std::int64_t known) { return on(OpCode::follows, {}, {}, known); };
  shard->run({prepare(one), on(OpCode::set, "k", "t")});
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "first")), is_locked());
  shard->run(resolve(one, "k"));
  restart_from_engine();
  EXPECT_EQ(shard->run({follows(0), on(OpCode::set, "unrelated", "1")}), "ok");
  EXPECT_THAT(
      shard->run({follows(0), on(OpCode::set, "k", "second"), on(OpCode::set, "j", "second")}),
      is_locked());
  EXPECT_THAT(shard->run({follows(0), on(OpCode::set, "j", "third")}), is_locked());
  EXPECT_EQ(shard->run({follows(1), on(OpCode::set, "k", "again")}), "ok");
}

TEST_F(StepsTest, ADryRunIsRejectedAsTheEntryWillBeAndCountsNothing) {
  shard->run({prepare(one), on(OpCode::set, "k", "t")});
  const std::uint64_t before = shard->hash();
  const auto dry_run = shard->machine().begin_dry_run({}).value();
  std::string results;
  ASSERT_TRUE(dry_run->execute(command({on(OpCode::set, "k", "1")}), results).has_value());
  EXPECT_THAT(text_of(results), is_locked());
  EXPECT_FALSE(dry_run->execute(command({resolve(one, "k")}), results).has_value());
  EXPECT_EQ(shard->hash(), before);
}

TEST_F(StepsTest, AScanWaitsOnlyForWhatWasPreparedBeforeItCame) {
  shard->run({prepare(one), on(OpCode::set, "k", "1")});
  std::string results;
  ASSERT_TRUE(shard->machine().read(command({on(OpCode::count, {})}), results).has_value());
  const auto horizon =
      static_cast<std::int64_t>(codec::read_lock_conflict(results).value().version);
  const Operation mvcc = on(OpCode::scan_horizon, {}, {}, horizon);
  EXPECT_THAT(read_all({mvcc, on(OpCode::count, {})}), is_locked());
  shard->run(resolve(one, "k"));
  shard->run({prepare(two), on(OpCode::set, "j", "1")});
  EXPECT_EQ(read_all({mvcc, on(OpCode::count, {})}), "1");
}

TEST_F(StepsTest, TheReadVersionOfAnAbsentKeyShowsThatItExisted) {
  const auto observed_version = [this] {
    return std::stoll(shard->read(on(OpCode::key_read_version, "k")));
  };
  std::int64_t last = observed_version();
  const auto expect_other = [&] {
    EXPECT_LT(observed_version(), last);
    last = observed_version();
  };
  shard->run(on(OpCode::set, "k", "1"));
  EXPECT_GT(observed_version(), 0);
  shard->run(on(OpCode::remove, "k"));
  expect_other();
  shard->run(expiring("k", "1", 10));
  shard->advance_time(20);
  expect_other();
  shard->run(on(OpCode::set, "k", "1"));
  shard->run(on(OpCode::flush_keyspace, {}));
  expect_other();
  shard->run(on(OpCode::set, "k", "1"));
  shard->run(on(OpCode::remove, "k"));
  restart_from_engine();
  expect_other();
}

TEST_F(StepsTest, AViewShowsWhatWritesWouldDoAndLeavesNothing) {
  shard->run(on(OpCode::set, "k", "5"));
  const std::uint64_t before = shard->hash();
  const std::string observed_version = shard->read(on(OpCode::key_read_version, "k"));
  const std::string inner = command(
      {on(OpCode::increment, "k", {}, 1), on(OpCode::increment, "k", {}, 1), on(OpCode::get, "k")});
  EXPECT_EQ(shard->read(on(OpCode::view, "k", inner, 1)),
            "[" + observed_version + ", 1000000, 7, \"7\"]");
  EXPECT_EQ(shard->read(on(OpCode::view, "k", command({on(OpCode::flush_keyspace, {})}))),
            "!bad_arguments");
  EXPECT_EQ(shard->hash(), before);
}

TEST_F(StepsTest, MisplacedStepsDoNothing) {
  Operation rename = on(OpCode::rename, "a");
  rename.key2 = "b";
  EXPECT_EQ(shard->run({prepare(one), rename}), "!bad_arguments");
  EXPECT_EQ(shard->run({prepare(one), resolve(one, "k")}), "!bad_arguments");
  EXPECT_EQ(shard->run({on(OpCode::prepare, {}), on(OpCode::set, "k", "1")}), "!bad_arguments");
  EXPECT_EQ(shard->run(on(OpCode::lock, "k", "short")), "!bad_arguments");
  EXPECT_EQ(shard->run({on(OpCode::get, "k"), lock(one, "k", 1)}), "nil !bad_arguments");
  EXPECT_FALSE(unresolved_txns().has_unresolved);

  Replica meta_shard(world, model::kMetaShard);
  EXPECT_EQ(meta_shard.run(op(OpCode::lock, "k", one.id)), "!bad_arguments");
}

// The two participants of a parallel commit.
class ParticipantKeyTest : public StepsTest {
 protected:
  std::string prepare_part(const Who& part, base::ByteView key) {
    Operation step = prepare(part);
    step.value = elsewhere;
    return shard->run({step, on(OpCode::set, key, "1")});
  }
  std::string ask(const Who& part) { return shard->run(named(OpCode::check_status, part)); }
  void release_at(const Who& part, std::int64_t timestamp) {
    shard->run(
        on(OpCode::resolve, part.primary_key_name, part.id, timestamp, codec::kResolveCommitted));
  }
  void forget(const Who& part) {
    shard->run(on(OpCode::forget, part.primary_key_name, part.id, 0, codec::kParticipantRecord));
  }

  const Who left{'4', "b", false, {"b", "y"}};
  const Who right{'4', "y", false, {"b", "y"}};
};

TEST_F(ParticipantKeyTest, ReportsPreparedAndThenCommitted) {
  EXPECT_EQ(prepare_part(left, "b"), "ok -1000000000 ok");
  restart_from_engine();
  EXPECT_EQ(ask(left), "-1000000000");
  release_at(left, 1'000'000'007);
  restart_from_engine();
  EXPECT_EQ(get("b"), "\"1\"");
  EXPECT_EQ(ask(left), "1000000007");
  shard->advance_time(codec::kLockLeaseMs);
  EXPECT_EQ(unresolved_txns().committed.at(left.name).keys.at(0).key, "far");
  forget(left);
  EXPECT_FALSE(unresolved_txns().has_unresolved);
}

TEST_F(ParticipantKeyTest, APartThatWasAskedForInVainIsNeverPrepared) {
  EXPECT_EQ(ask(left), "0");
  forget(left);
  EXPECT_THAT(prepare_part(left, "b"), StartsWith("!too_late"));
  shard->advance_time(10'001);
  forget(left);
  EXPECT_FALSE(unresolved_txns().has_unresolved);
  EXPECT_THAT(prepare_part(left, "b"), StartsWith("!too_late"));
}

TEST_F(ParticipantKeyTest, APartWithoutItsParticipantKeyIsRefused) {
  EXPECT_EQ(prepare_part(left, "c"), "!bad_arguments");
  EXPECT_EQ(shard->run({prepare(left), on(OpCode::set, "b", "1")}), "!bad_arguments");
  EXPECT_EQ(shard->run(named(OpCode::commit, left, elsewhere)), "!bad_arguments");
}

TEST_F(ParticipantKeyTest, TwoInOneShardSpeakEachForItselfAndPartWithTheirKeys) {
  prepare_part(left, "b");
  prepare_part(right, "y");
  release_at(left, 1'000'000'007);
  EXPECT_EQ(ask(right), "-1000000000");
  release_at(right, 1'000'000'007);
  shard->split(kSecond, "m");
  restart_from_engine();
  EXPECT_EQ(ask(left), "1000000007");
  EXPECT_EQ(open_keyspace_shard(kSecond)->run(named(OpCode::check_status, right)), "1000000007");
}

TEST_F(StepsTest, APartOfACheckpointHasOnlyItsOwnLocksAndTxnRecords) {
  shard->run({prepare(one), on(OpCode::set, "b", "1"), on(OpCode::set, "y", "1")});
  shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "2")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  CheckpointRows rows;
  for (const port::FamilyRange& range : checkpoint_row_ranges(kFirst)) {
    const auto it = world.engine().iterate(range);
    for (it->seek_first(); it->valid(); it->next()) {
      rows.push_back({range.family, std::string(it->key()), std::string(it->value())});
    }
  }
  const auto count_rows = [&](const std::string& lower, const std::string& upper) {
    const Successor part{kSecond, {.keyspace = kPieces, .lower = lower, .upper = upper}, nullptr};
    return rows_of_successor(rows, kFirst, part).value().size();
  };
  EXPECT_EQ(count_rows("c", "z"), count_rows("c", "m") + 1);  // the intent on y
  EXPECT_EQ(count_rows("", ""), count_rows("c", "m") + 3);    // also that on b, and the record
}

TEST_F(StepsTest, ASplitAndAMergeCarryLocksAndTxnRecords) {
  shard->run({prepare(one), on(OpCode::set, "b", "1"), on(OpCode::set, "y", "1")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  shard->run({prepare(three), on(OpCode::set, "x", "3")});
  shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "2")});
  shard->split(kSecond, "m");
  restart_from_engine();
  shard->run(resolve(one, "b"));
  EXPECT_FALSE(unresolved_txns().has_unresolved);

  const std::unique_ptr<Replica> child = open_keyspace_shard(kSecond);
  EXPECT_THAT(child->read(on(OpCode::get, "y")), is_locked());
  EXPECT_EQ(child->run(named(OpCode::check_status, two)), "1000000000");
  child->run(resolve(one, "y"));

  shard->told.others[kSecond] = &child->machine();
  const model::Epoch epoch = shard->machine().bounds()->epoch;
  child->merge({.step = codec::MergeStep::freeze, .other = kFirst, .epoch = epoch});
  const StateMachine& frozen = child->machine();
  shard->merge({.step = codec::MergeStep::absorb,
                .other = kSecond,
                .epoch = epoch,
                .frozen_at = frozen.freeze()->at,
                .bounds = *frozen.bounds(),
                .log_time = frozen.log_time(),
                .version = frozen.newest_version()});
  child->stop();
  restart_from_engine();
  EXPECT_EQ(get("y"), "\"1\"");
  EXPECT_THAT(get("x"), is_locked());
  EXPECT_EQ(shard->run(named(OpCode::check_status, two)), "1000000000");
  shard->run(resolve(three, "x"));
  EXPECT_EQ(get("x"), "\"3\"");
}

TEST_F(StepsTest, AReplayGivesTheSameLocks) {
  shard->run({prepare(one), on(OpCode::set, "k", "1")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  world.checkpoint();
  shard->run(resolve(one, "k"));
  shard->run({prepare(two), on(OpCode::append, "k", "2")});
  shard->run(on(OpCode::set, "k", "refused"));
  const std::uint64_t hash = shard->hash();
  shard->stop();
  world.crash();
  shard->restart(2);
  EXPECT_EQ(shard->hash(), hash);
  shard->run(resolve(two, "k"));
  EXPECT_EQ(get("k"), "\"12\"");
}

// A restart loads the locks in a different order from their arrival.
TEST_F(StepsTest, TheOrderOfLocksInMemoryShowsInNoResultAndNoHash) {
  shard->run({prepare(two), on(OpCode::set, "z", "1")});
  shard->run({prepare(one), on(OpCode::set, "a", "1")});
  const auto conflicting_key = [this] {
    std::string results;
    const std::string iter = command({on(OpCode::set, "k", "1"), on(OpCode::count, {})});
    EXPECT_TRUE(shard->machine().begin_dry_run({}).value()->execute(iter, results).has_value());
    return codec::read_lock_conflict(results).value().key;
  };
  const std::uint64_t hash = shard->hash();
  EXPECT_EQ(conflicting_key(), "a");
  restart_from_engine();
  EXPECT_EQ(shard->hash(), hash);
  EXPECT_EQ(conflicting_key(), "a");
}

TEST_F(StepsTest, AShardLockRejectsAllLetsWhatIsPreparedEndAndKeepsTheBounds) {
  const Who flusher('f', {}, true);
  const Who rival('r', {}, true);
  shard->run({prepare(one), on(OpCode::set, "k", "1")});
  EXPECT_EQ(shard->run(shard_lock(flusher)), "[\"\", \"\", 0, -1000000000]");
  restart_from_engine();
  EXPECT_THAT(shard->run(shard_lock(rival)), is_locked());
  shard->run(shard_lock(rival, codec::kShardLockEnds | codec::kResolveCommitted));
  EXPECT_THAT(get("other"), is_locked());
  EXPECT_THAT(shard->run({prepare(two), on(OpCode::set, "j", "1")}), is_locked());
  shard->split(kSecond, "m");
  EXPECT_TRUE(shard->told.splits.empty());

  shard->run(resolve(one, "k"));
  EXPECT_EQ(shard->run(shard_lock(flusher)), "[\"\", \"\", 1, -1000000000]");
  shard->advance_time(codec::kShardLockLeaseMs);
  EXPECT_TRUE(unresolved_txns().prepared.contains(flusher.name));
  shard->run(shard_lock(flusher, codec::kShardLockEnds));
  EXPECT_EQ(get("k"), "\"1\"");

  shard->run(shard_lock(rival));
  shard->run(shard_lock(rival, codec::kShardLockEnds | codec::kResolveCommitted));
  EXPECT_EQ(get("k"), "nil");
}

// The unlock step carries only the lock's name, as when the leader recovers a dead coordinator's
// transaction.
TEST_F(StepsTest, ATransactionPreparedUnderAShardLockEndsWithTheLockAfterTheFlush) {
  const Who owner('o', "", true);
  shard->run({on(OpCode::set, "k", "old"), on(OpCode::set, "other", "old")});
  EXPECT_THAT(shard->run({prepare(owner), on(OpCode::set, "k", "new")}), StartsWith("!too_late"));
  for (const std::uint32_t end : {0U, codec::kResolveCommitted}) {
    shard->run(shard_lock(owner, codec::kShardLockKeepsKeys));
    const Operation pass = on(OpCode::scan_horizon, "", owner.id);
    EXPECT_EQ(read_all({pass, on(OpCode::get, "k")}), "\"old\"");
    EXPECT_THAT(shard->run({prepare(one), on(OpCode::set, "j", "1")}), is_locked());
    shard->run(shard_lock(owner));
    EXPECT_THAT(shard->run({prepare(owner), on(OpCode::set, "k", "new")}), StartsWith("ok"));
    restart_from_engine();
    shard->advance_time(codec::kLockLeaseMs);
    EXPECT_TRUE(unresolved_txns().prepared.empty());
    shard->run(shard_lock(owner, codec::kShardLockEnds | end));
    EXPECT_EQ(get("k"), end == 0 ? "\"old\"" : "\"new\"");
    EXPECT_EQ(get("other"), end == 0 ? "\"old\"" : "nil");
  }
  shard->run(shard_lock(owner, codec::kShardLockKeepsKeys));
  shard->run(shard_lock(owner, codec::kShardLockEnds | codec::kResolveCommitted));
  EXPECT_EQ(get("k"), "\"new\"");
}

}  // namespace
}  // namespace ostraka::kv::testing
