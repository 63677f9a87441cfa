// What passes a gate in each of its states, and whom it listens to.
#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "kv/reshard/fence_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::kv::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class GateStates : public ::testing::Test {
 protected:
  static constexpr model::KeyspaceId kGated = model::kPartitionedFirst;
  static constexpr model::KeyspaceId kBeside{2};
  static constexpr const char* kBarred = "!gate_closed";

  GateStates() { shard_.define({.keyspace = kGated, .lower = {}, .upper = {}}); }

  static codec::GateOrder order(GateState state, std::uint64_t round = 1) {
    return {
        .state = state, .epoch = 5, .attempt = 5, .round = state == GateState::filling ? 0 : round};
  }
  static std::optional<CopiedPage> page_of(const GatedPlace& from, std::uint64_t pass) {
    return read_page(from, {.epoch = 5, .pass = pass, .bytes = 10'000});
  }
  // The first piece of the home shard.
  std::pair<std::string, std::string> piece_of(const Operation& write) {
    home_.run(write);
    at_home_.expect_set(order(GateState::leaving));
    return page_of(at_home_, 0).value().pieces.at(0);
  }
  static std::string name_at(model::KeyspaceId keyspace, const std::string& key) {
    return codec::encode_name({.id = std::string(codec::kTransactionIdBytes, 'i'),
                               .anchor = {.keyspace = keyspace, .key = key},
                               .deadline_ms = 2'000'000});
  }

  World world_;
  Replica home_{world_, model::kHomeShard};
  Replica shard_{world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0}};
  const GatedPlace at_home_{.replica = &home_, .keyspace = kSpace};
  const GatedPlace cut_{.replica = &shard_, .keyspace = kGated};
  const std::string id_ = std::string(codec::kTransactionIdBytes, 'i');
};

TEST_F(GateStates, ClosedTurnsAwayWholeCommandsForGoodAndLeavesOtherDatabasesAlone) {
  const Operation beside{.code = OpCode::set, .keyspace = kBeside, .key = "b", .value = "1"};
  at_home_.expect_set(order(GateState::closed));
  at_home_.expect_set(order(GateState::open));
  at_home_.expect_set(order(GateState::leaving));
  EXPECT_EQ(home_.read(op(OpCode::get, "k")), kBarred);
  EXPECT_EQ(home_.read(op(OpCode::scan)), kBarred);
  EXPECT_EQ(home_.run({beside, op(OpCode::set, "k", "v")}), kBarred);
  EXPECT_EQ(home_.run({.code = OpCode::swap_keyspaces, .keyspace = kBeside, .keyspace2 = kSpace}),
            kBarred);
  EXPECT_EQ(home_.read({.code = OpCode::get, .keyspace = kBeside, .key = "b"}), "nil");
  EXPECT_EQ(home_.run(beside), "ok");
}

TEST_F(GateStates, TheHomeShardDecidesTransactionsWithoutDatabaseZero) {
  at_home_.expect_set(order(GateState::vacated));
  const std::string name = name_at(kSpace, "");
  const Operation commit{.code = OpCode::commit, .keyspace = kSpace, .key2 = name};
  EXPECT_EQ(home_.run({commit, op(OpCode::set, "k", "v")}), kBarred);
  EXPECT_THAT(home_.run({commit, {.code = OpCode::set, .keyspace = kBeside, .key = "k"}}),
              StartsWith("ok"));
}

TEST_F(GateStates, WhatIsStagedEndsBehindItAndIsMarked) {
  const std::string name = name_at(kSpace, "");
  const Operation stage{.code = OpCode::stage, .keyspace = kGated, .key2 = name};
  const Operation write{.code = OpCode::set, .keyspace = kGated, .key = "k", .value = "v"};
  ASSERT_THAT(shard_.run({stage, write}), StartsWith("ok"));
  EXPECT_THAT(cut_.set(order(GateState::closed)), HasSubstr("2, 1, 0, 0,")) << "not drained";
  EXPECT_EQ(shard_.run({stage, {.code = OpCode::get, .keyspace = kGated, .key = "x"}}), kBarred);
  EXPECT_EQ(
      cut_.run(
          {.code = OpCode::release, .flags = codec::kReleaseCommitted, .key = "k", .value = id_}),
      "ok");
  EXPECT_THAT(cut_.set(order(GateState::closed, 2)), HasSubstr("2, 2, 0, 1,"));
  EXPECT_EQ(page_of(cut_, 1).value().pieces.at(0).first, "k");
}

TEST_F(GateStates, IsNotDrainedWhileOthersMayAskForACommit) {
  const std::string name = name_at(kGated, "k");
  std::string staged;
  codec::append_key_name(staged, model::KeyspaceId(kGated.value() + 1), "elsewhere");
  ASSERT_THAT(cut_.run({.code = OpCode::commit, .key = "k", .key2 = name, .value = staged}),
              StartsWith("ok"));
  EXPECT_THAT(cut_.set(order(GateState::closed)), HasSubstr("2, 1, 0, 0,"));
  EXPECT_EQ(cut_.run({.code = OpCode::forget, .key = "k", .value = id_}), "ok");
  EXPECT_THAT(cut_.set(order(GateState::closed)), HasSubstr("2, 1, 0, 1,"));
}

TEST_F(GateStates, OneThatLeavesTellsOfTransactionsOnlyWhenTheyAreOverdue) {
  const std::string name = name_at(kSpace, "");
  shard_.run({{.code = OpCode::stage, .keyspace = kGated, .key2 = name},
              {.code = OpCode::set, .keyspace = kGated, .key = "k"}});
  EXPECT_THAT(cut_.set(order(GateState::leaving)), HasSubstr("1, 1, 0, 1,"));
  shard_.advance_time(codec::kClaimLeaseMs + 1);
  EXPECT_THAT(cut_.set(order(GateState::leaving)), HasSubstr("1, 1, 0, 0,"));
}

TEST_F(GateStates, ATargetThatDoesNotKnowTheAttemptWhosePiecesItWasSentIsSpoiled) {
  EXPECT_THAT(cut_.set({.state = GateState::filling, .epoch = 5, .attempt = 5, .round = 1}),
              HasSubstr("4, 0, 1, 1,"));
  EXPECT_THAT(cut_.set({.state = GateState::filling, .epoch = 6, .attempt = 6}),
              HasSubstr("4, 0, 0, 1,"));
  EXPECT_THAT(cut_.set({.state = GateState::filling, .epoch = 6, .attempt = 6, .round = 1}),
              HasSubstr("4, 0, 0, 1,"));
}

TEST_F(GateStates, TheTargetOpensBehindTheMomentOfTheSource) {
  ASSERT_THAT(cut_.run({.code = OpCode::keep_past, .flags = codec::kPastPolicy, .number = 60'000}),
              HasSubstr("60000"));
  cut_.expect_set(order(GateState::filling));
  codec::GateOrder open = order(GateState::open);
  open.moment = 1'005'000'000;
  cut_.expect_set(open);
  EXPECT_THAT(shard_.read({.code = OpCode::past_status, .keyspace = kGated}),
              HasSubstr("1005000001, 1005000001,"));
}

TEST_F(GateStates, ExpiredKeysOfADatabaseThatMovesHideNoOthers) {
  for (int i = 0; i < 10; ++i) {
    const std::string key = std::to_string(i);
    home_.run({.code = OpCode::set_for, .keyspace = kSpace, .deadline_ms = 1, .key = key});
  }
  home_.run({.code = OpCode::set_for, .keyspace = kBeside, .deadline_ms = 2, .key = "beside"});
  at_home_.expect_set(order(GateState::closed));
  std::string commands;
  for (int look = 0; look < 3; ++look) {
    commands += home_.machine().expired_command(base::WallTime::from_milliseconds(2'000'000), 1);
  }
  EXPECT_THAT(commands, HasSubstr("beside"));
}

TEST_F(GateStates, AMoverOfThePastChangesNothing) {
  const auto piece = piece_of(op(OpCode::set, "k", "v"));
  cut_.expect_set(order(GateState::filling));
  EXPECT_EQ(put_one(cut_, 4, piece), "nil");
  EXPECT_EQ(put_one(cut_, 5, piece), "ok");
  EXPECT_EQ(cut_.read(op(OpCode::get, "k")), kBarred);
  cut_.expect_set(order(GateState::open));
  EXPECT_EQ(cut_.set({.state = GateState::filling, .epoch = 4, .attempt = 4}), "nil");
  EXPECT_THAT(cut_.set({.state = GateState::filling, .epoch = 6, .attempt = 5}),
              StartsWith(R"(["", 0,)"))
      << "a later one learns that the copy is whole";
  EXPECT_EQ(put_one(cut_, 6, piece), "nil");
  EXPECT_EQ(cut_.read(op(OpCode::get, "k")), R"("v")");
}

TEST_F(GateStates, AFlushOrASwapSpoilsTheAttemptAndTheNextOneBeginsEmpty) {
  const auto piece = piece_of(op(OpCode::set, "k", "v"));
  home_.run({.code = OpCode::swap_keyspaces, .keyspace = kBeside, .keyspace2 = kSpace});
  EXPECT_FALSE(page_of(at_home_, 0).has_value());
  EXPECT_THAT(at_home_.set(order(GateState::leaving)), HasSubstr("1, 1, 1,"));
  cut_.expect_set(order(GateState::filling));
  ASSERT_EQ(put_one(cut_, 5, piece), "ok");
  cut_.expect_set({.state = GateState::filling, .epoch = 6, .attempt = 6});
  cut_.expect_set({.state = GateState::open, .epoch = 6, .attempt = 6});
  EXPECT_EQ(cut_.read(op(OpCode::get, "k")), "nil");
  const codec::GateOrder back{.state = GateState::leaving, .epoch = 7, .attempt = 7, .round = 1};
  EXPECT_THAT(cut_.set(back), HasSubstr("1, 1, 0,"));
  ASSERT_EQ(cut_.run(op(OpCode::flush_keyspace)), "ok");
  EXPECT_THAT(cut_.set(back), HasSubstr("1, 1, 1,"));
}

TEST_F(GateStates, NothingExpiresWhileItFillsAndNothingComesBackWhenItOpens) {
  const auto piece =
      piece_of({.code = OpCode::set_for, .keyspace = kSpace, .deadline_ms = 100, .key = "k"});
  cut_.expect_set(order(GateState::filling));
  ASSERT_EQ(put_one(cut_, 5, piece), "ok");
  const auto late = base::WallTime::from_milliseconds(home_.now_ms + 100);
  EXPECT_EQ(shard_.machine().expired_command(late, 10), "");
  codec::GateOrder open = order(GateState::open);
  open.log_time_ms = late.as_milliseconds();
  cut_.expect_set(open);
  EXPECT_EQ(cut_.read(op(OpCode::exists, "k")), "0");
  EXPECT_NE(shard_.machine().expired_command(late, 10), "");
}

TEST_F(GateStates, ThePastBeginsWhenItOpens) {
  ASSERT_TRUE(cut_.run({.code = OpCode::keep_past, .number = 60'000}).starts_with("["));
  cut_.expect_set(order(GateState::filling));
  const Operation then{.code = OpCode::as_of, .number = codec::last_moment_of(shard_.now_ms)};
  const std::string read = command({then, {.code = OpCode::get, .keyspace = kGated, .key = "k"}});
  shard_.advance_time(10);
  std::string results;
  ASSERT_TRUE(shard_.machine().read(read, results).has_value());
  cut_.expect_set(order(GateState::open));
  ASSERT_TRUE(shard_.machine().read(read, results).has_value());
  EXPECT_EQ(text_of(results), "!gate_closed !past_is_gone");
}

TEST_F(GateStates, GoesWithASplitWhileItFillsAndRefusesOneWhileItMarks) {
  cut_.expect_set(order(GateState::filling));
  shard_.split(model::ShardId(3), "m");
  StateMachine child(model::ShardId(3), world_.engine(), {}, {.learns_bounds = true});
  ASSERT_TRUE(child.load().has_value());
  std::string results;
  ASSERT_TRUE(child.read(command({{.code = OpCode::get, .keyspace = kGated, .key = "z"}}), results)
                  .has_value());
  EXPECT_EQ(text_of(results), kBarred);
  const codec::ShardMerge absorb{.step = codec::MergeStep::absorb,
                                 .other = model::ShardId(3),
                                 .epoch = model::Epoch(2),
                                 .bounds = *child.bounds()};
  shard_.merge(absorb);
  cut_.expect_set(order(GateState::leaving));
  shard_.split(model::ShardId(4), "f");
  EXPECT_EQ(shard_.machine().bounds()->upper, "m");
}

TEST_F(GateStates, IsPartOfTheHashWithItsMarks) {
  World other_world;
  Replica other(other_world, model::kHomeShard);
  const GatedPlace there{.replica = &other, .keyspace = kSpace};
  at_home_.expect_set(order(GateState::leaving, 1));
  there.expect_set(order(GateState::leaving, 2));
  EXPECT_NE(home_.hash(), other.hash());
}

TEST_F(GateStates, RefusesPiecesThatNoShardHasMade) {
  cut_.expect_set(order(GateState::filling));
  const std::string no_hash = std::string("\1\1", 2) + std::string(8, '\0') + "\7";
  for (const std::string& content :
       {std::string(), std::string("\x09"), std::string("\1"), no_hash}) {
    EXPECT_EQ(put_one(cut_, 5, {"k", content}), "!bad_arguments");
  }
  EXPECT_EQ(cut_.run(op(OpCode::pieces_of)), "!bad_arguments") << "not in an entry";
}

}  // namespace
}  // namespace ostraka::kv::testing
