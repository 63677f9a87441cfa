// Tests of the standby fence: what it refuses, its epochs, and its retention.
#include "codec/types/collection.h"
#include "storage/kv/standby/standby_world_test.h"

#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <string>

namespace ostraka::kv::testing::changes {
namespace {

class StandbyFenceTest : public ::testing::Test {
 protected:
  void SetUp() override { shard->define(mvcc::all_keys()); }

  static Operation on(OpCode code, base::ByteView key = "k", base::ByteView value = {}) {
    return {.code = code, .keyspace = kInPieces, .key = key, .value = value};
  }
  static std::string put_change(Replica& to, model::KeyspaceId keyspace) {
    const std::string put = encode_changes({{.key = "k", .new_value = "copied"}});
    return to.run(codec::ApplyChangesStep{keyspace, "k", put}.encode());
  }

  World world;
  std::unique_ptr<Replica> meta = mvcc::open_shard(world, 1);
  std::unique_ptr<Replica> shard = mvcc::open_shard(world, 2);
};

TEST_F(StandbyFenceTest, ReadOnlyRefusesWritesAndLoadingAlsoRefusesReads) {
  shard->run(on(OpCode::set, "k", "v"));
  set_fence(*shard, {.epoch = 1, .mode = StandbyMode::read_only});
  EXPECT_EQ(shard->run({on(OpCode::get), on(OpCode::remove)}), "!read_only");
  EXPECT_EQ(shard->run(on(OpCode::flush_keyspace)), "!read_only");
  EXPECT_EQ(shard->run(on(OpCode::get)), "\"v\"");
  EXPECT_EQ(shard->read(on(OpCode::get)), "\"v\"");

  set_fence(*shard, {.epoch = 2, .mode = StandbyMode::loading, .retention_ms = 1000});
  EXPECT_EQ(shard->run({on(OpCode::get), on(OpCode::remove)}), "!read_only");
  for (const OpCode code : {OpCode::get, OpCode::scan, OpCode::mvcc_rows, OpCode::etcd_read}) {
    EXPECT_EQ(shard->run(on(code)), "!loading");
    EXPECT_EQ(shard->read(on(code)), "!loading");
  }
  Timestamp cursor = Log{*shard}.status().complete_after;
  EXPECT_EQ(put_change(*shard, kInPieces), "ok");
  EXPECT_NE(take_encoded_changes(Log{*shard}, cursor), "");
  EXPECT_EQ(text_of(mvcc::read_as_of(*shard, cursor, on(OpCode::get))), "!loading");

  set_fence(*shard, {.epoch = 3});
  EXPECT_EQ(shard->run(on(OpCode::get_remove)), "\"copied\"");
  EXPECT_TRUE(put_change(*shard, kInPieces).starts_with("!refused"));
}

TEST_F(StandbyFenceTest, TheMetaShardFencesOnlyDatabasesAndFunctions) {
  set_fence(*meta, {.epoch = 1, .mode = StandbyMode::loading});
  const auto set_in = [this](model::KeyspaceId keyspace) {
    return meta->run({.code = OpCode::set, .keyspace = keyspace, .key = "k"});
  };
  for (const auto keyspace : {kSpace, model::KeyspaceId(16), model::kFunctionKeyspace}) {
    EXPECT_EQ(set_in(keyspace), "!read_only");
    EXPECT_EQ(put_change(*meta, keyspace), "ok");
  }
  for (const auto keyspace : {model::kDirectoryKeyspace, model::kStandbyKeyspace}) {
    EXPECT_EQ(set_in(keyspace), "ok");
    EXPECT_TRUE(put_change(*meta, keyspace).starts_with("!refused"));
  }
  EXPECT_EQ(meta->run({.code = OpCode::copy,
                       .keyspace = model::kStandbyKeyspace,
                       .keyspace2 = kSpace,
                       .key = "k"}),
            "!read_only");
}

TEST_F(StandbyFenceTest, AScriptThatRanBeforeTheFenceIsRefusedAsAWhole) {
  set_fence(*meta, {.epoch = 1, .mode = StandbyMode::read_only});
  std::string effects;
  EXPECT_EQ(meta->run({.code = OpCode::script_done, .key = "reply", .value = effects}),
            "\"reply\"");
  codec::append_item(effects, command({op(OpCode::set, "k")}));
  EXPECT_EQ(meta->run({.code = OpCode::script_done, .key = "reply", .value = effects}),
            "!read_only");
}

TEST_F(StandbyFenceTest, APreparedTransactionFinishesAndNoOtherBegins) {
  ASSERT_TRUE(prepare(*shard, 1, command({on(OpCode::set, "k", "v")})));
  EXPECT_FALSE(set_fence(*shard, {.epoch = 1, .mode = StandbyMode::read_only}).is_drained);
  EXPECT_FALSE(prepare(*shard, 2, command({on(OpCode::set, "other")})));
  EXPECT_TRUE(prepare(*shard, 3, command({on(OpCode::check_version, "other")})));
  resolve(*shard, 1, "k", {.commits = true, .timestamp = Log{*shard}.status().now});
  EXPECT_TRUE(set_fence(*shard).is_drained);
  EXPECT_EQ(shard->read(on(OpCode::get)), "\"v\"");

  const std::string name = txn_name(4);
  codec::LockShardStep lock{.keyspace = kInPieces, .name = name, .flushes = true};
  EXPECT_EQ(shard->run(lock.encode()), "!read_only");
  lock.flushes = false;  // as a backup does
  EXPECT_TRUE(shard->run(lock.encode()).starts_with("["));
}

TEST_F(StandbyFenceTest, ARepeatedOrLateRequestOnlyReports) {
  const codec::SetStandbyFenceStep clear{.epoch = 5, .mode = StandbyMode::loading, .clears = true};
  set_fence(*shard, clear);
  put_change(*shard, kInPieces);
  set_fence(*shard, clear);
  const codec::StandbyFenceReport report = set_fence(*shard, {.epoch = 4});
  EXPECT_EQ(report.epoch, 5U);
  EXPECT_EQ(report.mode, StandbyMode::loading);
  set_fence(*shard, {.epoch = 6});
  EXPECT_EQ(shard->read(on(OpCode::get)), "\"copied\"");
}

TEST_F(StandbyFenceTest, AnUnusedFenceLeavesTheHashUnchanged) {
  World other_world;
  const std::unique_ptr<Replica> other = mvcc::open_shard(other_world, 1);
  set_fence(*meta);
  other->run(op(OpCode::touch));
  EXPECT_EQ(meta->hash(), other->hash());
  set_fence(*meta, {.epoch = 1});
  other->run(op(OpCode::touch));
  EXPECT_NE(meta->hash(), other->hash());
}

TEST_F(StandbyFenceTest, ClearingWaitsForWriteIntentsAndIsRecorded) {
  set_fence(*shard, {.epoch = 1, .retention_ms = kStandbyRetentionMs});
  ASSERT_TRUE(prepare(*shard, 1, command({on(OpCode::set)})));
  const codec::SetStandbyFenceStep clear{.epoch = 2,
                                         .mode = StandbyMode::loading,
                                         .retention_ms = kStandbyRetentionMs,
                                         .clears = true};
  EXPECT_EQ(set_fence(*shard, clear).epoch, 1U);
  resolve(*shard, 1, "k", {.commits = true, .timestamp = Log{*shard}.status().now});
  Timestamp cursor = Log{*shard}.status().complete_after;
  take_encoded_changes(Log{*shard}, cursor);
  EXPECT_EQ(set_fence(*shard, clear).epoch, 2U);
  EXPECT_EQ(take_encoded_changes(Log{*shard}, cursor),
            encode_changes({{.kind = codec::ChangeKind::flush, .offset = 1}}));
  set_fence(*shard, {.epoch = 3});
  EXPECT_EQ(shard->read(on(OpCode::get)), "nil");
}

TEST_F(StandbyFenceTest, ClearingTheMetaShardKeepsSystemKeyspaces) {
  const auto in = [](model::KeyspaceId keyspace, OpCode code) {
    return Operation{.code = code, .keyspace = keyspace, .key = "k"};
  };
  const auto keyspaces = {model::KeyspaceId(16), model::kFunctionKeyspace, model::kStandbyKeyspace};
  for (const model::KeyspaceId keyspace : keyspaces) {
    meta->run(in(keyspace, OpCode::set));
  }
  set_fence(*meta, {.epoch = 1, .mode = StandbyMode::loading, .clears = true});
  set_fence(*meta, {.epoch = 2});
  for (const model::KeyspaceId keyspace : keyspaces) {
    EXPECT_EQ(meta->read(in(keyspace, OpCode::exists)),
              keyspace == model::kStandbyKeyspace ? "1" : "0");
  }
}

TEST_F(StandbyFenceTest, NoSnapshotShowsAnUnfinishedCopy) {
  mvcc::set_retention(*shard, mvcc::kHourMs);
  const Timestamp loading = set_fence(*shard, {.epoch = 1, .mode = StandbyMode::loading}).now;
  shard->now_ms += 10;
  put_change(*shard, kInPieces);
  const Timestamp loaded = set_fence(*shard, {.epoch = 2, .mode = StandbyMode::read_only}).now;
  mvcc::close(*shard, loaded);
  EXPECT_EQ(text_of(mvcc::read_as_of(*shard, loading, on(OpCode::get))), "!past_is_gone");
  EXPECT_EQ(text_of(mvcc::read_as_of(*shard, loaded, on(OpCode::get))), "\"copied\"");
}

TEST_F(StandbyFenceTest, ExpiredKeysStayAndTheShardIsIdleUntilItOpens) {
  Operation set = on(OpCode::set_for);
  set.expiry_ms = 10;
  shard->run(set);
  set.keyspace = kSpace;
  meta->run(set);
  set.keyspace = model::kStandbyKeyspace;
  meta->run(set);
  for (Replica* const each : {shard.get(), meta.get()}) {
    each->now_ms += 20;
    set_fence(*each, {.epoch = 1, .mode = StandbyMode::read_only});
  }
  EXPECT_EQ(due_command(*shard), "");
  EXPECT_GT(shard->machine().idle_until().as_milliseconds(), shard->now_ms);
  EXPECT_EQ(shard->run(on(OpCode::remove_expired)), "!read_only");
  EXPECT_EQ(meta->apply({}, {due_command(*meta)}).at(0), "1");  // only the system keyspace's key
  set_fence(*shard, {.epoch = 2});
  EXPECT_EQ(shard->apply({}, {due_command(*shard)}).at(0), "1");
}

TEST_F(StandbyFenceTest, TheLongerOfTheTwoRetentionsCounts) {
  const Log log{*meta, model::kFunctionKeyspace};
  set_fence(*meta, {.epoch = 1, .retention_ms = 60'000});
  log.retain(1000);
  EXPECT_EQ(log.status().retention_ms, 60'000);
  EXPECT_EQ(log.status().setting_ms, 1000);
  EXPECT_EQ(meta->machine().changes_ms(kSpace), 0);
  Timestamp cursor = log.status().complete_after;
  meta->run({.code = OpCode::set, .keyspace = model::kFunctionKeyspace, .key = "library"});
  EXPECT_EQ(set_fence(*meta).latest_change, log.status().latest_change);
  meta->advance_time(30'000);
  log.retain(0);
  EXPECT_EQ(take_encoded_changes(log, cursor),
            encode_changes({{.key = "library", .new_value = ""}}));

  log.retain(1000);
  set_fence(*meta, {.epoch = 2});
  EXPECT_EQ(log.status().retention_ms, 1000);
  EXPECT_EQ(Log{*meta}.status().retention_ms, 0);
}

// A switchover waits only for the reported change, so it would lose the write.
TEST_F(StandbyFenceTest, ReportsAWriteThatSharesItsEntry) {
  set_fence(*shard, {.epoch = 1, .mode = StandbyMode::open, .retention_ms = 5000});
  const codec::StandbyFenceReport report =
      set_fence(*shard, {.epoch = 2, .mode = StandbyMode::read_only, .retention_ms = 5000},
                {command({on(OpCode::set)})});
  EXPECT_GT(report.latest_change, Log{*shard}.status().complete_after);
  EXPECT_EQ(report.latest_change, Log{*shard}.status().latest_change);
}

TEST_F(StandbyFenceTest, ClosingATimestampReportsAWriteThatSharesItsEntry) {
  const Log log{*shard};
  log.retain(5000);
  const std::string results = encoded_results_in_log(
      *shard, codec::CloseTimestampStep{log.keyspace, log.position, 0}.encode(),
      {command({on(OpCode::set)})});
  const codec::ChangeLogStatus reported = codec::read_change_log_status(results).value();
  EXPECT_GT(reported.latest_change, reported.complete_after);
  EXPECT_EQ(reported.latest_change, log.status().latest_change);
}

TEST_F(StandbyFenceTest, ASplitCopiesTheFenceAndAMergeRepeatsTheRound) {
  set_fence(*shard, {.epoch = 1, .mode = StandbyMode::loading, .retention_ms = 5000});
  std::unique_ptr<Replica> right;
  mvcc::split_off(world, *shard, right, 3, "m");
  EXPECT_EQ(right->read(on(OpCode::get, "z")), "!loading");
  EXPECT_EQ(shard->read(on(OpCode::get, "z")), "!wrong_shard");
  EXPECT_EQ(Log{*right}.status().retention_ms, 5000);

  set_fence(*shard, {.epoch = 3});
  mvcc::merge_into(*shard, 2, *right, 3);
  ASSERT_TRUE(shard->machine().write_out().has_value());
  shard->restart();
  const codec::StandbyFenceReport merged = set_fence(*shard, {.epoch = 2});
  EXPECT_EQ(merged.epoch, 1U);
  EXPECT_EQ(merged.highest_epoch, 3U);
  EXPECT_EQ(shard->read(on(OpCode::get)), "!loading");
  EXPECT_EQ(Log{*shard}.status().retention_ms, 5000);
  EXPECT_EQ(set_fence(*shard, {.epoch = 3}).mode, StandbyMode::open);
}

TEST_F(StandbyFenceTest, AnUnsafeRecoveryStopsTheCopyUntilItIsCleared) {
  set_fence(*shard, {.epoch = 1, .mode = StandbyMode::read_only});
  ASSERT_TRUE(shard->machine().recover_as(model::ShardId(9), nullptr).has_value());
  const std::unique_ptr<Replica> successor = mvcc::open_shard(world, 9);
  EXPECT_TRUE(set_fence(*successor, {.epoch = 2, .mode = StandbyMode::loading}).has_lost_writes);
  EXPECT_TRUE(put_change(*successor, kInPieces).starts_with("!refused"));
  set_fence(*successor, {.epoch = 3, .mode = StandbyMode::loading, .clears = true});
  EXPECT_EQ(put_change(*successor, kInPieces), "ok");

  const Operation recovered = codec::NoteLostChangesStep{.keyspace = kSpace}.encode();
  meta->run(recovered);
  EXPECT_FALSE(set_fence(*meta, {.epoch = 1, .mode = StandbyMode::read_only}).has_lost_writes);
  meta->run(recovered);
  EXPECT_TRUE(set_fence(*meta).has_lost_writes);
  EXPECT_FALSE(set_fence(*meta, {.epoch = 2}).has_lost_writes);
}

TEST_F(StandbyFenceTest, ASurvivorThatNeverSawTheFenceCloseHasLostWrites) {
  ASSERT_TRUE(shard->machine().recover_as(model::ShardId(9), nullptr).has_value());
  const std::unique_ptr<Replica> successor = mvcc::open_shard(world, 9);
  const codec::SetStandbyFenceStep step{
      .epoch = 2, .mode = StandbyMode::read_only, .expects_copy = true};
  EXPECT_TRUE(set_fence(*successor, step).has_lost_writes);

  set_fence(*meta, {.epoch = 1, .mode = StandbyMode::loading});
  EXPECT_FALSE(set_fence(*meta, step).has_lost_writes);
}

TEST_F(StandbyFenceTest, ARequestIsCheckedAndPassesOnAFullDisk) {
  codec::SetStandbyFenceStep step{.keyspace = kSpace, .epoch = 1, .clears = true};
  EXPECT_EQ(meta->run(step.encode()), "!bad_arguments");
  step.mode = StandbyMode::loading;
  EXPECT_TRUE(codec::only_removes(command({step.encode()})));
  step.retention_ms = std::numeric_limits<std::int64_t>::max();
  EXPECT_EQ(meta->run(step.encode()), "!bad_arguments");
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
