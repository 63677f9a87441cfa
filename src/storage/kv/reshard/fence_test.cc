// Tests which operations pass a migration fence in each state, and which epochs it accepts.
#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "storage/kv/reshard/fence_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::kv::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class FenceStates : public ::testing::Test {
 protected:
  static constexpr model::KeyspaceId kFenced = model::kPartitionedFirst;
  static constexpr model::KeyspaceId kBeside{2};
  static constexpr const char* kBarred = "!gate_closed";

  FenceStates() { shard_.define({.keyspace = kFenced, .lower = {}, .upper = {}}); }

  static codec::FenceRequest order(FenceState state, std::uint64_t round = 1) {
    return {.state = state,
            .epoch = 5,
            .attempt = 5,
            .round = state == FenceState::filling ? 0 : round};
  }
  static std::optional<CopiedPage> page_of(const FencedPlace& from, std::uint64_t pass) {
    return read_page(from, {.epoch = 5, .pass = pass, .bytes = 10'000});
  }
  // The first chunk that the meta shard exports.
  std::pair<std::string, std::string> piece_of(const Operation& write) {
    origin_position_.run(write);
    on_meta_shard_.expect_set(order(FenceState::leaving));
    return page_of(on_meta_shard_, 0).value().pieces.at(0);
  }
  static std::string name_at(model::KeyspaceId keyspace, const std::string& key) {
    return codec::encode_txn_meta({.id = std::string(codec::kTransactionIdBytes, 'i'),
                                   .primary_key = {.keyspace = keyspace, .key = key},
                                   .expiry_ms = 2'000'000});
  }

  World world_;
  Replica origin_position_{world_, model::kMetaShard};
  Replica shard_{world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0}};
  const FencedPlace on_meta_shard_{.replica = &origin_position_, .keyspace = kSpace};
  const FencedPlace sharded_{.replica = &shard_, .keyspace = kFenced};
  const std::string id_ = std::string(codec::kTransactionIdBytes, 'i');
};

TEST_F(FenceStates, ClosedRejectsWholeCommandsForGoodAndLeavesOtherDatabasesAlone) {
  const Operation beside{.code = OpCode::set, .keyspace = kBeside, .key = "b", .value = "1"};
  on_meta_shard_.expect_set(order(FenceState::closed));
  on_meta_shard_.expect_set(order(FenceState::open));
  on_meta_shard_.expect_set(order(FenceState::leaving));
  EXPECT_EQ(origin_position_.read(op(OpCode::get, "k")), kBarred);
  EXPECT_EQ(origin_position_.read(op(OpCode::scan)), kBarred);
  EXPECT_EQ(origin_position_.run({beside, op(OpCode::set, "k", "v")}), kBarred);
  EXPECT_EQ(origin_position_.run(
                {.code = OpCode::swap_keyspaces, .keyspace = kBeside, .keyspace2 = kSpace}),
            kBarred);
  EXPECT_EQ(origin_position_.read({.code = OpCode::get, .keyspace = kBeside, .key = "b"}), "nil");
  EXPECT_EQ(origin_position_.run(beside), "ok");
}

TEST_F(FenceStates, TheMetaShardDecidesTransactionsWithoutDatabaseZero) {
  on_meta_shard_.expect_set(order(FenceState::vacated));
  const std::string name = name_at(kSpace, "");
  const Operation commit{.code = OpCode::commit, .keyspace = kSpace, .key2 = name};
  EXPECT_EQ(origin_position_.run({commit, op(OpCode::set, "k", "v")}), kBarred);
  EXPECT_THAT(
      origin_position_.run({commit, {.code = OpCode::set, .keyspace = kBeside, .key = "k"}}),
      StartsWith("ok"));
}

TEST_F(FenceStates, APreparedTransactionEndsAfterTheFenceClosesAndIsMarked) {
  const std::string name = name_at(kSpace, "");
  const Operation prepare{.code = OpCode::prepare, .keyspace = kFenced, .key2 = name};
  const Operation write{.code = OpCode::set, .keyspace = kFenced, .key = "k", .value = "v"};
  ASSERT_THAT(shard_.run({prepare, write}), StartsWith("ok"));
  EXPECT_THAT(sharded_.set(order(FenceState::closed)), HasSubstr("2, 1, 0, 0,")) << "not drained";
  EXPECT_EQ(shard_.run({prepare, {.code = OpCode::get, .keyspace = kFenced, .key = "x"}}), kBarred);
  EXPECT_EQ(
      sharded_.run(
          {.code = OpCode::resolve, .flags = codec::kResolveCommitted, .key = "k", .value = id_}),
      "ok");
  EXPECT_THAT(sharded_.set(order(FenceState::closed, 2)), HasSubstr("2, 2, 0, 1,"));
  EXPECT_EQ(page_of(sharded_, 1).value().pieces.at(0).first, "k");
}

TEST_F(FenceStates, IsNotDrainedWhileOthersMayAskForACommit) {
  const std::string name = name_at(kFenced, "k");
  std::string prepared;
  codec::append_qualified_key(prepared, model::KeyspaceId(kFenced.value() + 1), "elsewhere");
  ASSERT_THAT(sharded_.run({.code = OpCode::commit, .key = "k", .key2 = name, .value = prepared}),
              StartsWith("ok"));
  EXPECT_THAT(sharded_.set(order(FenceState::closed)), HasSubstr("2, 1, 0, 0,"));
  EXPECT_EQ(sharded_.run({.code = OpCode::forget, .key = "k", .value = id_}), "ok");
  EXPECT_THAT(sharded_.set(order(FenceState::closed)), HasSubstr("2, 1, 0, 1,"));
}

TEST_F(FenceStates, ALeavingFenceReportsTransactionsOnlyWhenTheyAreOverdue) {
  const std::string name = name_at(kSpace, "");
  shard_.run({{.code = OpCode::prepare, .keyspace = kFenced, .key2 = name},
              {.code = OpCode::set, .keyspace = kFenced, .key = "k"}});
  EXPECT_THAT(sharded_.set(order(FenceState::leaving)), HasSubstr("1, 1, 0, 1,"));
  shard_.advance_time(codec::kLockLeaseMs + 1);
  EXPECT_THAT(sharded_.set(order(FenceState::leaving)), HasSubstr("1, 1, 0, 0,"));
}

TEST_F(FenceStates, ATargetThatDoesNotKnowTheAttemptWhoseChunksItWasSentIsInvalidated) {
  EXPECT_THAT(sharded_.set({.state = FenceState::filling, .epoch = 5, .attempt = 5, .round = 1}),
              HasSubstr("4, 0, 1, 1,"));
  EXPECT_THAT(sharded_.set({.state = FenceState::filling, .epoch = 6, .attempt = 6}),
              HasSubstr("4, 0, 0, 1,"));
  EXPECT_THAT(sharded_.set({.state = FenceState::filling, .epoch = 6, .attempt = 6, .round = 1}),
              HasSubstr("4, 0, 0, 1,"));
}

TEST_F(FenceStates, TheTargetOpensAfterTheTimestampOfTheSource) {
  ASSERT_THAT(
      sharded_.run(
          {.code = OpCode::retain_history, .flags = codec::kRetainByPolicy, .number = 60'000}),
      HasSubstr("60000"));
  sharded_.expect_set(order(FenceState::filling));
  codec::FenceRequest open = order(FenceState::open);
  open.timestamp = 1'005'000'000;
  sharded_.expect_set(open);
  EXPECT_THAT(shard_.read({.code = OpCode::mvcc_status, .keyspace = kFenced}),
              HasSubstr("1005000001, 1005000001,"));
}

TEST_F(FenceStates, ExpiredKeysOfADatabaseThatMovesHideNoOthers) {
  for (int i = 0; i < 10; ++i) {
    const std::string key = std::to_string(i);
    origin_position_.run({.code = OpCode::set_for, .keyspace = kSpace, .expiry_ms = 1, .key = key});
  }
  origin_position_.run(
      {.code = OpCode::set_for, .keyspace = kBeside, .expiry_ms = 2, .key = "beside"});
  on_meta_shard_.expect_set(order(FenceState::closed));
  std::string commands;
  for (int look = 0; look < 3; ++look) {
    commands +=
        origin_position_.machine().expired_command(base::WallTime::from_milliseconds(2'000'000), 1);
  }
  EXPECT_THAT(commands, HasSubstr("beside"));
}

TEST_F(FenceStates, AStaleMigrationChangesNothing) {
  const auto piece = piece_of(op(OpCode::set, "k", "v"));
  sharded_.expect_set(order(FenceState::filling));
  EXPECT_EQ(put_one(sharded_, 4, piece), "nil");
  EXPECT_EQ(put_one(sharded_, 5, piece), "ok");
  EXPECT_EQ(sharded_.read(op(OpCode::get, "k")), kBarred);
  sharded_.expect_set(order(FenceState::open));
  EXPECT_EQ(sharded_.set({.state = FenceState::filling, .epoch = 4, .attempt = 4}), "nil");
  EXPECT_THAT(sharded_.set({.state = FenceState::filling, .epoch = 6, .attempt = 5}),
              StartsWith(R"(["", 0,)"))
      << "a later one learns that the copy is whole";
  EXPECT_EQ(put_one(sharded_, 6, piece), "nil");
  EXPECT_EQ(sharded_.read(op(OpCode::get, "k")), R"("v")");
}

TEST_F(FenceStates, AFlushOrASwapSpoilsTheAttemptAndTheNextOneBeginsEmpty) {
  const auto piece = piece_of(op(OpCode::set, "k", "v"));
  origin_position_.run({.code = OpCode::swap_keyspaces, .keyspace = kBeside, .keyspace2 = kSpace});
  EXPECT_FALSE(page_of(on_meta_shard_, 0).has_value());
  EXPECT_THAT(on_meta_shard_.set(order(FenceState::leaving)), HasSubstr("1, 1, 1,"));
  sharded_.expect_set(order(FenceState::filling));
  ASSERT_EQ(put_one(sharded_, 5, piece), "ok");
  sharded_.expect_set({.state = FenceState::filling, .epoch = 6, .attempt = 6});
  sharded_.expect_set({.state = FenceState::open, .epoch = 6, .attempt = 6});
  EXPECT_EQ(sharded_.read(op(OpCode::get, "k")), "nil");
  const codec::FenceRequest back{
      .state = FenceState::leaving, .epoch = 7, .attempt = 7, .round = 1};
  EXPECT_THAT(sharded_.set(back), HasSubstr("1, 1, 0,"));
  ASSERT_EQ(sharded_.run(op(OpCode::flush_keyspace)), "ok");
  EXPECT_THAT(sharded_.set(back), HasSubstr("1, 1, 1,"));
}

TEST_F(FenceStates, NothingExpiresWhileItFillsAndNothingComesBackWhenItOpens) {
  const auto piece =
      piece_of({.code = OpCode::set_for, .keyspace = kSpace, .expiry_ms = 100, .key = "k"});
  sharded_.expect_set(order(FenceState::filling));
  ASSERT_EQ(put_one(sharded_, 5, piece), "ok");
  const auto late = base::WallTime::from_milliseconds(origin_position_.now_ms + 100);
  EXPECT_EQ(shard_.machine().expired_command(late, 10), "");
  codec::FenceRequest open = order(FenceState::open);
  open.log_time_ms = late.as_milliseconds();
  sharded_.expect_set(open);
  EXPECT_EQ(sharded_.read(op(OpCode::exists, "k")), "0");
  EXPECT_NE(shard_.machine().expired_command(late, 10), "");
}

TEST_F(FenceStates, TheHistoryBeginsWhenItOpens) {
  ASSERT_TRUE(sharded_.run({.code = OpCode::retain_history, .number = 60'000}).starts_with("["));
  sharded_.expect_set(order(FenceState::filling));
  const Operation then{.code = OpCode::as_of, .number = codec::last_timestamp_of(shard_.now_ms)};
  const std::string read = command({then, {.code = OpCode::get, .keyspace = kFenced, .key = "k"}});
  shard_.advance_time(10);
  std::string results;
  ASSERT_TRUE(shard_.machine().read(read, results).has_value());
  sharded_.expect_set(order(FenceState::open));
  ASSERT_TRUE(shard_.machine().read(read, results).has_value());
  EXPECT_EQ(text_of(results), "!gate_closed !past_is_gone");
}

TEST_F(FenceStates, GoesWithASplitWhileItFillsAndRefusesOneWhileItMarks) {
  sharded_.expect_set(order(FenceState::filling));
  shard_.split(model::ShardId(3), "m");
  StateMachine child(model::ShardId(3), world_.engine(), {}, {.learns_bounds = true});
  ASSERT_TRUE(child.load().has_value());
  std::string results;
  ASSERT_TRUE(child.read(command({{.code = OpCode::get, .keyspace = kFenced, .key = "z"}}), results)
                  .has_value());
  EXPECT_EQ(text_of(results), kBarred);
  const codec::ShardMerge absorb{.step = codec::MergeStep::absorb,
                                 .other = model::ShardId(3),
                                 .epoch = model::Epoch(2),
                                 .bounds = *child.bounds()};
  shard_.merge(absorb);
  sharded_.expect_set(order(FenceState::leaving));
  shard_.split(model::ShardId(4), "f");
  EXPECT_EQ(shard_.machine().bounds()->upper, "m");
}

TEST_F(FenceStates, IsPartOfTheHashWithItsMarks) {
  World other_world;
  Replica other(other_world, model::kMetaShard);
  const FencedPlace there{.replica = &other, .keyspace = kSpace};
  on_meta_shard_.expect_set(order(FenceState::leaving, 1));
  there.expect_set(order(FenceState::leaving, 2));
  EXPECT_NE(origin_position_.hash(), other.hash());
}

TEST_F(FenceStates, RefusesChunksThatNoShardHasMade) {
  sharded_.expect_set(order(FenceState::filling));
  const std::string no_hash = std::string("\1\1", 2) + std::string(8, '\0') + "\7";
  for (const std::string& content :
       {std::string(), std::string("\x09"), std::string("\1"), no_hash}) {
    EXPECT_EQ(put_one(sharded_, 5, {"k", content}), "!bad_arguments");
  }
  EXPECT_EQ(sharded_.run(op(OpCode::export_chunks)), "!bad_arguments") << "not in an entry";
}

}  // namespace
}  // namespace ostraka::kv::testing
