// The steps of transactions over shards in one shard: what each answers, what plain commands meet,
// and that restarts, splits and merges carry all of it.
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "kv/test_world.h"
#include "kv/trial.h"
#include "kv/unfinished.h"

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
    Who(char letter, const std::string& anchor, bool seals = false,
        std::vector<std::string> witnesses = {})
        : id(codec::kTransactionIdBytes, letter),
          anchor_key(anchor),
          name(codec::encode_name({.id = id,
                                   .anchor = {.keyspace = kPieces, .key = anchor},
                                   .deadline_ms = 1'010'000,
                                   .seals = seals,
                                   .witnesses = std::move(witnesses)})) {}
    std::string id;
    std::string anchor_key;
    std::string name;
  };

  StepsTest() {
    shard->define({.keyspace = kPieces,
                   .partition = model::Partition::range,
                   .lower = {},
                   .upper = {},
                   .epoch = model::Epoch(1)});
    codec::append_key_name(elsewhere, kPieces, "far");
  }

  std::unique_ptr<Replica> open_piece(model::ShardId id) {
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
    return {
        .code = code, .keyspace = kPieces, .key = who.anchor_key, .key2 = who.name, .value = value};
  }
  static Operation stage(const Who& who) {
    return {.code = OpCode::stage, .keyspace = kPieces, .key2 = who.name};
  }
  static Operation release(const Who& who, base::ByteView key,
                           std::uint32_t flags = codec::kReleaseCommitted) {
    return on(OpCode::release, key, who.id, 0, flags);
  }
  static Operation claim(const Who& who, base::ByteView key, std::int64_t since,
                         std::uint32_t flags = 0) {
    return on(OpCode::claim, key, who.id, since, flags);
  }
  static Operation seal(const Who& who, std::uint32_t flags = 0) {
    return {.code = OpCode::seal, .keyspace = kPieces, .flags = flags, .key2 = who.name};
  }
  static Operation expiring(base::ByteView key, base::ByteView value, std::int64_t in_ms) {
    Operation set = on(OpCode::set_for, key, value);
    set.deadline_ms = in_ms;
    return set;
  }
  static auto is_claimed() { return StartsWith("!claimed"); }
  std::string get(base::ByteView key) { return shard->read(on(OpCode::get, key)); }
  std::string turn(const Who& who, base::ByteView key) {
    return shard->read(on(OpCode::has_turn, key, who.id));
  }
  std::string read_all(std::initializer_list<Operation> operations) {
    std::string results;
    EXPECT_TRUE(shard->machine().read(command(operations), results).has_value());
    return text_of(results);
  }
  Unfinished unfinished() {
    return shard->machine().unfinished(base::WallTime::from_milliseconds(shard->now_ms), 100);
  }
  void restart_from_engine() {
    ASSERT_TRUE(shard->machine().write_out().has_value());
    world.checkpoint();
    shard->stop();
    world.crash();
    shard->restart();
  }

  World world;
  std::unique_ptr<Replica> shard = open_piece(kFirst);
  const Who one{'1', "a"};
  const Who two{'2', "z"};
  const Who three{'3', "a"};
  std::string elsewhere;
};

TEST_F(StepsTest, WhatIsStagedIsAnsweredAtOnceAndDoneAtItsRelease) {
  shard->run(on(OpCode::set, "k", "5"));
  EXPECT_EQ(shard->run({stage(one), on(OpCode::increment, "k", {}, 2), on(OpCode::get, "k"),
                        on(OpCode::list_push, "k", "\1x")}),
            "ok -1000000000 7 \"7\" !wrong_type");
  EXPECT_THAT(get("k"), is_claimed());
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "0")), is_claimed());
  EXPECT_THAT(shard->run({stage(two), on(OpCode::set, "free", "1"), on(OpCode::get, "k")}),
              is_claimed());
  EXPECT_EQ(get("free"), "nil");

  EXPECT_EQ(shard->run(release(two, "k")), "ok");  // not its claim
  EXPECT_THAT(get("k"), is_claimed());
  shard->run(release(one, "k"));
  shard->run(release(one, "k"));
  EXPECT_EQ(get("k"), "\"7\"");
  EXPECT_FALSE(unfinished().is_anything_left);
}

TEST_F(StepsTest, AnAbortLeavesNothing) {
  const std::string before = shard->read(on(OpCode::key_stamp, "k"));
  shard->run(
      {stage(one), on(OpCode::set, "k", "1"), on(OpCode::remove, "k"), on(OpCode::set, "k", "2")});
  shard->run(release(one, "k", 0));
  EXPECT_EQ(shard->read(on(OpCode::key_stamp, "k")), before);
}

TEST_F(StepsTest, AKeyThatWasOnlyReadIsReadByAllAndWrittenByNobody) {
  EXPECT_EQ(shard->run({stage(one), on(OpCode::check_version, "k")}), "ok -1000000000 nil");
  EXPECT_EQ(get("k"), "nil");
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "1")), is_claimed());
}

// Else somebody could see it gone, and then what the transaction writes as it was before.
TEST_F(StepsTest, AKeyThatWasOnlyReadIsNotSeenToExpire) {
  shard->run(expiring("lease", "mine", 100));
  shard->run({stage(one), on(OpCode::get, "lease")});
  shard->advance_time(200);
  EXPECT_THAT(get("lease"), is_claimed());
  shard->run(release(one, "lease"));
  EXPECT_EQ(get("lease"), "nil");
}

TEST_F(StepsTest, WhatWritesWillMakeCountsAgainstTheBoundOfClaims) {
  shard->run({stage(one), on(OpCode::set_range, "k", "x", 130 << 20)});
  restart_from_engine();
  EXPECT_EQ(shard->run({stage(two), on(OpCode::set, "j", "1")}), "!too_many_claims");
  shard->run(release(one, "k", 0));
  EXPECT_EQ(shard->run({stage(two), on(OpCode::set, "j", "1")}), "ok -1000000000 ok");
}

// Its client has been told that each of them succeeds.
TEST_F(StepsTest, WritesThatWereViewedAreDoneAllOrNotAtAll) {
  shard->run(on(OpCode::set, "text", "x"));
  for (Operation step : {stage(one), named(OpCode::commit, one, elsewhere)}) {
    step.flags = codec::kAsViewed;
    EXPECT_EQ(shard->run({step, on(OpCode::set, "k", "1"), on(OpCode::increment, "text", {}, 1)}),
              "!too_long");
    EXPECT_EQ(get("k"), "nil");
    EXPECT_FALSE(unfinished().is_anything_left);
  }
}

TEST_F(StepsTest, AGuardThatFailsStagesNothing) {
  shard->run(on(OpCode::set, "k", "1"));
  EXPECT_EQ(shard->run({stage(one), on(OpCode::set, "j", "1"), on(OpCode::check_version, "k")}),
            "aborted");
  EXPECT_EQ(shard->run({stage(one), on(OpCode::set_if_absent_all, "k")}), "0");
  EXPECT_FALSE(unfinished().is_anything_left);
}

TEST_F(StepsTest, ReadsThatMayBeOldPassWhatIsStaged) {
  shard->run({stage(one), on(OpCode::set, "k", "1")});
  std::string results;
  ASSERT_TRUE(shard->machine()
                  .read(command({on(OpCode::get, "k")}), results, nullptr, Claimed::ignored)
                  .has_value());
  EXPECT_EQ(text_of(results), "nil");
}

// Else a counter would be made anew, without a deadline, and not be what its client was told.
TEST_F(StepsTest, WritesAreDoneAtTheTimeWhenTheyWereStaged) {
  shard->run({expiring("k", "5", 100), expiring("other", "1", 100)});
  EXPECT_EQ(shard->run({stage(one), on(OpCode::increment, "k", {}, 1), on(OpCode::persist, "k")}),
            "ok -1000000000 6 1");
  shard->advance_time(500);
  const auto now = base::WallTime::from_milliseconds(shard->now_ms);
  EXPECT_EQ(shard->machine().expired_command(now, 10),
            command({on(OpCode::remove_expired, "other")}));
  EXPECT_EQ(shard->run(on(OpCode::remove_expired, "k")), "0");
  shard->run(release(one, "k"));
  EXPECT_EQ(get("k"), "\"6\"");
  EXPECT_EQ(shard->machine().log_time(), now);
}

TEST_F(StepsTest, TheFirstDecisionStands) {
  EXPECT_EQ(shard->run({named(OpCode::commit, one, elsewhere), on(OpCode::set, "a", "1")}),
            "ok 1000000000 ok");
  EXPECT_EQ(shard->run(named(OpCode::settle, one)), "1000000000");

  EXPECT_EQ(shard->run(named(OpCode::settle, two)), "0");
  shard->run(on(OpCode::forget, "z", two.id));  // too early: its commit may still come
  restart_from_engine();
  EXPECT_THAT(shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "1")}),
              StartsWith("!too_late"));
  EXPECT_EQ(get("z"), "nil");
  EXPECT_EQ(shard->run(named(OpCode::settle, one)), "1000000000");
}

TEST_F(StepsTest, BehindItsDeadlineNothingCommitsAndNoRecordIsNeeded) {
  shard->run(named(OpCode::settle, two));
  shard->advance_time(10'001);
  EXPECT_EQ(unfinished().aborted, std::vector{two.name});
  shard->run(on(OpCode::forget, "z", two.id));
  EXPECT_EQ(shard->run(named(OpCode::settle, one)), "0");
  EXPECT_FALSE(unfinished().is_anything_left);
  EXPECT_THAT(shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "1")}),
              StartsWith("!too_late"));
}

TEST_F(StepsTest, ACommitWithKeysOfOneShardLeavesNoRecord) {
  shard->run(claim(one, "a", 1));
  EXPECT_THAT(shard->run({named(OpCode::commit, three), on(OpCode::set, "a", "3")}), is_claimed());
  EXPECT_EQ(shard->run({named(OpCode::commit, one), on(OpCode::set, "a", "1")}),
            "ok 1000000000 ok");
  EXPECT_FALSE(unfinished().is_anything_left);
}

TEST_F(StepsTest, TheOlderGoesFirstButPassesNothingThatIsStaged) {
  EXPECT_EQ(shard->run(claim(three, "k", 30)), "1");
  EXPECT_EQ(shard->run(claim(two, "k", 20)), "1");
  EXPECT_THAT(shard->run({stage(three), on(OpCode::set, "k", "3")}), is_claimed());
  EXPECT_EQ(shard->run({stage(two), on(OpCode::set, "k", "2")}), "ok -1000000000 ok");
  EXPECT_EQ(shard->run(claim(one, "k", 10)), "0");
  restart_from_engine();

  const std::uint64_t awaited = shard->machine().await(kPieces, "k");
  shard->run(release(two, "k"));
  EXPECT_THAT(shard->told.awaited, ::testing::Contains(awaited));
  EXPECT_EQ(turn(one, "k") + turn(three, "k"), "10");
  EXPECT_EQ(shard->run(claim(two, "k", 20)), "0");
  shard->run(release(one, "k", 0));
  EXPECT_EQ(turn(two, "k") + turn(three, "k"), "10");
}

// Else a hot key that had met one transaction would take one write a round for ever.
TEST_F(StepsTest, ClaimsOfPlainCommandsLetAllPlainCommandsPass) {
  EXPECT_EQ(shard->run(claim(one, "k", 1, codec::kClaimPassing)), "1");
  EXPECT_EQ(shard->run(claim(two, "k", 2, codec::kClaimPassing)), "1");
  EXPECT_EQ(shard->run(claim(three, "k", 3)), "0");
  EXPECT_EQ(shard->run(on(OpCode::set, "k", "1")), "ok");
  shard->run({release(one, "k", 0), release(two, "k", 0)});
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "2")), is_claimed());
  EXPECT_EQ(get("k"), "\"1\"");
}

TEST_F(StepsTest, OnlyWhatIsOverdueAndNotStagedLapses) {
  shard->run({stage(one), on(OpCode::set, "k", "1")});
  shard->run(claim(two, "k", 2));
  shard->run(claim(three, "k", 3));
  EXPECT_TRUE(unfinished().staged.empty() && unfinished().lapsed.empty());
  shard->advance_time(codec::kClaimLeaseMs);
  shard->run(claim(three, "k", 3));
  EXPECT_TRUE(unfinished().staged.contains(one.name));
  EXPECT_EQ(unfinished().lapsed.size(), 1U);

  shard->run({release(one, "k", codec::kReleaseLapsed), release(two, "k", codec::kReleaseLapsed),
              release(three, "k", codec::kReleaseLapsed)});
  EXPECT_THAT(get("k"), is_claimed());
  EXPECT_TRUE(unfinished().lapsed.empty());
  EXPECT_EQ(turn(three, "k"), "0");
}

TEST_F(StepsTest, AStageMayAskForALongerLeaseWithinABound) {
  Operation slow = stage(one);
  slow.number = std::numeric_limits<std::int64_t>::max();
  shard->run({slow, on(OpCode::set, "k", "1")});
  shard->advance_time(8999);
  EXPECT_TRUE(unfinished().staged.empty());
  shard->advance_time(1);
  EXPECT_TRUE(unfinished().staged.contains(one.name));
}

TEST_F(StepsTest, WhatFollowsARefusedCommandIsRefusedThoughTheClaimIsGone) {
  const auto follows = [](std::int64_t known) { return on(OpCode::follows, {}, {}, known); };
  shard->run({stage(one), on(OpCode::set, "k", "t")});
  EXPECT_THAT(shard->run(on(OpCode::set, "k", "first")), is_claimed());
  shard->run(release(one, "k"));
  restart_from_engine();
  EXPECT_EQ(shard->run({follows(0), on(OpCode::set, "unrelated", "1")}), "ok");
  EXPECT_THAT(
      shard->run({follows(0), on(OpCode::set, "k", "second"), on(OpCode::set, "j", "second")}),
      is_claimed());
  EXPECT_THAT(shard->run({follows(0), on(OpCode::set, "j", "third")}), is_claimed());
  EXPECT_EQ(shard->run({follows(1), on(OpCode::set, "k", "again")}), "ok");
}

TEST_F(StepsTest, ATrialIsTurnedAwayAsTheEntryWillBeAndCountsNothing) {
  shard->run({stage(one), on(OpCode::set, "k", "t")});
  const std::uint64_t before = shard->hash();
  const auto trial = shard->machine().begin_trial({}).value();
  std::string results;
  ASSERT_TRUE(trial->execute(command({on(OpCode::set, "k", "1")}), results).has_value());
  EXPECT_THAT(text_of(results), is_claimed());
  EXPECT_FALSE(trial->execute(command({release(one, "k")}), results).has_value());
  EXPECT_EQ(shard->hash(), before);
}

TEST_F(StepsTest, AWalkWaitsOnlyForWhatWasStagedBeforeItCame) {
  shard->run({stage(one), on(OpCode::set, "k", "1")});
  std::string results;
  ASSERT_TRUE(shard->machine().read(command({on(OpCode::count, {})}), results).has_value());
  const auto horizon = static_cast<std::int64_t>(codec::read_refusal(results).value().version);
  const Operation past = on(OpCode::walk_past, {}, {}, horizon);
  EXPECT_THAT(read_all({past, on(OpCode::count, {})}), is_claimed());
  shard->run(release(one, "k"));
  shard->run({stage(two), on(OpCode::set, "j", "1")});
  EXPECT_EQ(read_all({past, on(OpCode::count, {})}), "1");
}

TEST_F(StepsTest, TheStampOfAnAbsentKeyTellsThatItWasThere) {
  const auto stamp = [this] { return std::stoll(shard->read(on(OpCode::key_stamp, "k"))); };
  std::int64_t last = stamp();
  const auto expect_other = [&] {
    EXPECT_LT(stamp(), last);
    last = stamp();
  };
  shard->run(on(OpCode::set, "k", "1"));
  EXPECT_GT(stamp(), 0);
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
  const std::string stamp = shard->read(on(OpCode::key_stamp, "k"));
  const std::string inner = command(
      {on(OpCode::increment, "k", {}, 1), on(OpCode::increment, "k", {}, 1), on(OpCode::get, "k")});
  EXPECT_EQ(shard->read(on(OpCode::view, "k", inner, 1)), "[" + stamp + ", 1000000, 7, \"7\"]");
  EXPECT_EQ(shard->read(on(OpCode::view, "k", command({on(OpCode::flush_keyspace, {})}))),
            "!bad_arguments");
  EXPECT_EQ(shard->hash(), before);
}

TEST_F(StepsTest, StepsOutOfTheirPlacesDoNothing) {
  Operation rename = on(OpCode::rename, "a");
  rename.key2 = "b";
  EXPECT_EQ(shard->run({stage(one), rename}), "!bad_arguments");
  EXPECT_EQ(shard->run({stage(one), release(one, "k")}), "!bad_arguments");
  EXPECT_EQ(shard->run({on(OpCode::stage, {}), on(OpCode::set, "k", "1")}), "!bad_arguments");
  EXPECT_EQ(shard->run(on(OpCode::claim, "k", "short")), "!bad_arguments");
  EXPECT_EQ(shard->run({on(OpCode::get, "k"), claim(one, "k", 1)}), "nil !bad_arguments");
  EXPECT_FALSE(unfinished().is_anything_left);

  Replica home(world, model::kHomeShard);
  EXPECT_EQ(home.run(op(OpCode::claim, "k", one.id)), "!bad_arguments");
}

// The two parts of a transaction that is staged everywhere at the same time.
class WitnessTest : public StepsTest {
 protected:
  std::string stage_part(const Who& part, base::ByteView key) {
    Operation step = stage(part);
    step.value = elsewhere;
    return shard->run({step, on(OpCode::set, key, "1")});
  }
  std::string ask(const Who& part) { return shard->run(named(OpCode::settle, part)); }
  void release_at(const Who& part, std::int64_t moment) {
    shard->run(on(OpCode::release, part.anchor_key, part.id, moment, codec::kReleaseCommitted));
  }
  void forget(const Who& part) {
    shard->run(on(OpCode::forget, part.anchor_key, part.id, 0, codec::kOfWitness));
  }

  const Who left{'4', "b", false, {"b", "y"}};
  const Who right{'4', "y", false, {"b", "y"}};
};

TEST_F(WitnessTest, ItTellsThatItIsStagedAndThenThatItHasCommitted) {
  EXPECT_EQ(stage_part(left, "b"), "ok -1000000000 ok");
  restart_from_engine();
  EXPECT_EQ(ask(left), "-1000000000");
  release_at(left, 1'000'000'007);
  restart_from_engine();
  EXPECT_EQ(get("b"), "\"1\"");
  EXPECT_EQ(ask(left), "1000000007");
  shard->advance_time(codec::kClaimLeaseMs);
  EXPECT_EQ(unfinished().committed.at(left.name).keys.at(0).key, "far");
  forget(left);
  EXPECT_FALSE(unfinished().is_anything_left);
}

TEST_F(WitnessTest, APartThatWasAskedForInVainIsNeverStaged) {
  EXPECT_EQ(ask(left), "0");
  forget(left);
  EXPECT_THAT(stage_part(left, "b"), StartsWith("!too_late"));
  shard->advance_time(10'001);
  forget(left);
  EXPECT_FALSE(unfinished().is_anything_left);
  EXPECT_THAT(stage_part(left, "b"), StartsWith("!too_late"));
}

TEST_F(WitnessTest, APartWithoutItsWitnessIsRefused) {
  EXPECT_EQ(stage_part(left, "c"), "!bad_arguments");
  EXPECT_EQ(shard->run({stage(left), on(OpCode::set, "b", "1")}), "!bad_arguments");
  EXPECT_EQ(shard->run(named(OpCode::commit, left, elsewhere)), "!bad_arguments");
}

TEST_F(WitnessTest, TwoInOneShardSpeakEachForItselfAndPartWithTheirKeys) {
  stage_part(left, "b");
  stage_part(right, "y");
  release_at(left, 1'000'000'007);
  EXPECT_EQ(ask(right), "-1000000000");
  release_at(right, 1'000'000'007);
  shard->split(kSecond, "m");
  restart_from_engine();
  EXPECT_EQ(ask(left), "1000000007");
  EXPECT_EQ(open_piece(kSecond)->run(named(OpCode::settle, right)), "1000000007");
}

TEST_F(StepsTest, ASplitAndAMergeCarryClaimsAndDecisions) {
  shard->run({stage(one), on(OpCode::set, "b", "1"), on(OpCode::set, "y", "1")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  shard->run({stage(three), on(OpCode::set, "x", "3")});
  shard->run({named(OpCode::commit, two, elsewhere), on(OpCode::set, "z", "2")});
  shard->split(kSecond, "m");
  restart_from_engine();
  shard->run(release(one, "b"));
  EXPECT_FALSE(unfinished().is_anything_left);

  const std::unique_ptr<Replica> child = open_piece(kSecond);
  EXPECT_THAT(child->read(on(OpCode::get, "y")), is_claimed());
  EXPECT_EQ(child->run(named(OpCode::settle, two)), "1000000000");
  child->run(release(one, "y"));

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
  EXPECT_THAT(get("x"), is_claimed());
  EXPECT_EQ(shard->run(named(OpCode::settle, two)), "1000000000");
  shard->run(release(three, "x"));
  EXPECT_EQ(get("x"), "\"3\"");
}

TEST_F(StepsTest, AReplayGivesTheSameClaims) {
  shard->run({stage(one), on(OpCode::set, "k", "1")});
  ASSERT_TRUE(shard->machine().write_out().has_value());
  world.checkpoint();
  shard->run(release(one, "k"));
  shard->run({stage(two), on(OpCode::append, "k", "2")});
  shard->run(on(OpCode::set, "k", "refused"));
  const std::uint64_t hash = shard->hash();
  shard->stop();
  world.crash();
  shard->restart(2);
  EXPECT_EQ(shard->hash(), hash);
  shard->run(release(two, "k"));
  EXPECT_EQ(get("k"), "\"12\"");
}

// A restart reads them in another order than that in which they came.
TEST_F(StepsTest, TheOrderOfClaimsInMemoryShowsInNoResultAndNoHash) {
  shard->run({stage(two), on(OpCode::set, "z", "1")});
  shard->run({stage(one), on(OpCode::set, "a", "1")});
  const auto key_in_the_way = [this] {
    std::string results;
    const std::string walk = command({on(OpCode::set, "k", "1"), on(OpCode::count, {})});
    EXPECT_TRUE(shard->machine().begin_trial({}).value()->execute(walk, results).has_value());
    return codec::read_refusal(results).value().key;
  };
  const std::uint64_t hash = shard->hash();
  EXPECT_EQ(key_in_the_way(), "a");
  restart_from_engine();
  EXPECT_EQ(shard->hash(), hash);
  EXPECT_EQ(key_in_the_way(), "a");
}

TEST_F(StepsTest, ASealTurnsAllAwayLetsWhatIsStagedEndAndKeepsTheBounds) {
  const Who flusher('f', {}, true);
  const Who rival('r', {}, true);
  shard->run({stage(one), on(OpCode::set, "k", "1")});
  EXPECT_EQ(shard->run(seal(flusher)), "[\"\", \"\", 0, -1000000000]");
  restart_from_engine();
  EXPECT_THAT(shard->run(seal(rival)), is_claimed());
  shard->run(seal(rival, codec::kSealEnds | codec::kReleaseCommitted));
  EXPECT_THAT(get("other"), is_claimed());
  EXPECT_THAT(shard->run({stage(two), on(OpCode::set, "j", "1")}), is_claimed());
  shard->split(kSecond, "m");
  EXPECT_TRUE(shard->told.splits.empty());

  shard->run(release(one, "k"));
  EXPECT_EQ(shard->run(seal(flusher)), "[\"\", \"\", 1, -1000000000]");
  shard->advance_time(codec::kSealLeaseMs);
  EXPECT_TRUE(unfinished().staged.contains(flusher.name));
  shard->run(seal(flusher, codec::kSealEnds));
  EXPECT_EQ(get("k"), "\"1\"");

  shard->run(seal(rival));
  shard->run(seal(rival, codec::kSealEnds | codec::kReleaseCommitted));
  EXPECT_EQ(get("k"), "nil");
}

// Whoever ends the seal knows nothing but its name, as the leader does when a node has died.
TEST_F(StepsTest, WhatIsStagedUnderASealEndsWithItBehindTheFlush) {
  const Who owner('o', "", true);
  shard->run({on(OpCode::set, "k", "old"), on(OpCode::set, "other", "old")});
  EXPECT_THAT(shard->run({stage(owner), on(OpCode::set, "k", "new")}), StartsWith("!too_late"));
  for (const std::uint32_t end : {0U, codec::kReleaseCommitted}) {
    shard->run(seal(owner, codec::kSealKeeps));
    const Operation pass = on(OpCode::walk_past, "", owner.id);
    EXPECT_EQ(read_all({pass, on(OpCode::get, "k")}), "\"old\"");
    EXPECT_THAT(shard->run({stage(one), on(OpCode::set, "j", "1")}), is_claimed());
    shard->run(seal(owner));
    EXPECT_THAT(shard->run({stage(owner), on(OpCode::set, "k", "new")}), StartsWith("ok"));
    restart_from_engine();
    shard->advance_time(codec::kClaimLeaseMs);
    EXPECT_TRUE(unfinished().staged.empty());
    shard->run(seal(owner, codec::kSealEnds | end));
    EXPECT_EQ(get("k"), end == 0 ? "\"old\"" : "\"new\"");
    EXPECT_EQ(get("other"), end == 0 ? "\"old\"" : "nil");
  }
  shard->run(seal(owner, codec::kSealKeeps));
  shard->run(seal(owner, codec::kSealEnds | codec::kReleaseCommitted));
  EXPECT_EQ(get("k"), "\"new\"");
}

}  // namespace
}  // namespace ostraka::kv::testing
