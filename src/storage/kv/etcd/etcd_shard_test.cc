// Tests of the etcd store inside a shard.
#include "base/prng.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "model/cluster_version.h"
#include "model/etcd_keyspace_id.h"
#include "storage/etcd/store_world_test.h"
#include "storage/kv/key_watcher.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using etcd::CommandKind;

constexpr model::KeyspaceId kEtcdKeyspace = model::kPartitionedFirst;
constexpr model::ShardId kEtcdShard{2};

template <typename Request>
std::string etcd_command(CommandKind kind, const Request& request) {
  return etcd::encode_shard_command(
      kEtcdKeyspace,
      {.kind = kind, .caller = {.is_internal = true}, .request = etcd::encode(request)});
}

std::string etcd_put(const std::string& key, std::int64_t lease = 0) {
  return etcd_command(CommandKind::put, etcd::PutRequest{.key = key, .value = "v", .lease = lease});
}

model::ShardBounds whole_etcd_keyspace() {
  return {.keyspace = kEtcdKeyspace,
          .partition = model::Partition::range,
          .lower = {},
          .upper = {},
          .epoch = model::Epoch(1)};
}

StateMachineOptions etcd_shard_options(KeyWatcher* watcher = nullptr) {
  return {.learns_bounds = true, .watcher = watcher};
}

etcd::StoreStatus etcd_status(Replica& replica) {
  std::string results;
  EXPECT_TRUE(replica.machine().read(etcd_command(CommandKind::status, etcd::Empty()), results));
  return etcd::decode<etcd::StoreStatus>(etcd::decode_shard_results(results).value().body).value();
}

etcd::Error etcd_status_error(Replica& replica) {
  std::string results;
  EXPECT_TRUE(replica.machine().read(etcd_command(CommandKind::status, etcd::Empty()), results));
  return etcd::decode_shard_results(results).value().error;
}

class CountingKeyWatcher final : public KeyWatcher {
 public:
  Subscription subscription(model::ShardId) override { return {.changes = true, .events = 0xfff}; }
  void on_change(model::ShardId, const KeyChange&) override { ++count; }
  void on_event(model::ShardId, const KeyEvent&) override { ++count; }
  void on_all_changed(model::ShardId) override {}

  int count = 0;
};

class EtcdShard : public ::testing::Test {
 protected:
  EtcdShard() { shard.define(whole_etcd_keyspace()); }
  std::string run(const std::string& encoded) { return shard.apply({}, {encoded}).at(0); }
  std::string due_tick() {
    return shard.machine().expired_command(base::WallTime::from_milliseconds(shard.now_ms), 16);
  }
  void restart() {
    ASSERT_TRUE(shard.machine().write_out().has_value());
    shard.restart();
  }

  World world;
  CountingKeyWatcher watcher;
  Replica shard{world, kEtcdShard, {}, etcd_shard_options(&watcher)};
};

TEST_F(EtcdShard, WritesWakeTheHeadersWaiterAndNotifyNobodyElse) {
  const std::uint64_t header = shard.machine().await(kEtcdKeyspace, etcd::kHeaderRowKey);
  run(etcd_put("a"));
  EXPECT_EQ(etcd_status(shard).header.revision, 2);
  EXPECT_EQ(shard.told.awaited, std::vector<std::uint64_t>{header});
  EXPECT_EQ(watcher.count, 0);
}

TEST_F(EtcdShard, WritesFillTheRecordCacheWithKeysButNotWithTheirHistory) {
  run(etcd_put("a"));
  ASSERT_TRUE(shard.machine().write_out().has_value());
  const auto misses_of = [this](const std::string& command) {
    const std::uint64_t before = shard.machine().cache().misses;
    std::string results;
    EXPECT_TRUE(shard.machine().read(command, results));
    return shard.machine().cache().misses - before;
  };
  const std::string changes =
      etcd_command(CommandKind::read_changes, etcd::ChangesRequest{.key = "a", .revision = 2});
  const std::uint64_t usual = misses_of(etcd_command(CommandKind::status, etcd::Empty()));
  EXPECT_EQ(misses_of(etcd_command(CommandKind::read_txn,
                                   etcd::testing::txn_of({}, {etcd::testing::get_op("a")}))),
            usual);
  EXPECT_EQ(misses_of(changes), usual + 1);
  EXPECT_EQ(misses_of(changes), usual);
}

TEST_F(EtcdShard, OnlyAnEmptyShardWithItsWholeKeyspaceBecomesOne) {
  shard.run({.code = OpCode::set, .keyspace = kEtcdKeyspace, .key = etcd::kHeaderRowKey});
  EXPECT_GT(watcher.count, 0);
  EXPECT_EQ(run(etcd_put("a")), "!bad_arguments");
  EXPECT_EQ(due_tick(), "");
  shard.run({.code = OpCode::remove, .keyspace = kEtcdKeyspace, .key = etcd::kHeaderRowKey});
  shard.split(model::ShardId(3), "m");
  ASSERT_EQ(shard.told.splits.size(), 1U);
  EXPECT_EQ(run(etcd_put("a")), "!bad_arguments");
}

TEST_F(EtcdShard, AWriteCannotTravelAsARead) {
  const std::string put = etcd_put("a");
  Operation disguised = codec::operations_of(put).value().at(0);
  disguised.code = OpCode::etcd_read;
  EXPECT_EQ(shard.read(disguised), "!bad_arguments");
}

TEST_F(EtcdShard, OffersNoRowAsARandomKey) {
  const Operation draw{.code = OpCode::random_key, .keyspace = kEtcdKeyspace};
  const std::string none = shard.read(draw);
  run(etcd_put("a"));
  EXPECT_EQ(shard.read(draw), none);
}

TEST_F(EtcdShard, IsNeverSplit) {
  run(etcd_put("a"));
  shard.split(model::ShardId(3), "V");
  restart();
  shard.split(model::ShardId(4), "V");
  EXPECT_TRUE(shard.told.splits.empty());
  EXPECT_EQ(shard.machine().bounds(), whole_etcd_keyspace());
}

TEST_F(EtcdShard, TicksWhileALeaseExistsAndIsIdleAfterwards) {
  run(etcd_command(CommandKind::configure, etcd::StoreSettings{.compact_after_ms = 0}));
  run(etcd_command(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1}));
  run(etcd_put("a", 1));
  restart();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(etcd_status(shard).key_count, 1U);
    EXPECT_LE(shard.machine().idle_until().as_milliseconds(), shard.now_ms + 250);
    shard.now_ms += 100;
    if (const std::string tick = due_tick(); !tick.empty()) {
      EXPECT_TRUE(codec::only_removes(tick));
      run(tick);
    }
  }
  EXPECT_EQ(etcd_status(shard).key_count, 0U);
  shard.now_ms += 1'000'000'000;
  EXPECT_EQ(due_tick(), "");
  EXPECT_EQ(shard.machine().idle_until().as_milliseconds(),
            std::numeric_limits<std::int64_t>::max());
}

TEST_F(EtcdShard, AShardLockHoldsCommandsAndTicksBack) {
  run(etcd_command(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1}));
  const std::string name =
      codec::encode_txn_meta({.id = std::string(codec::kTransactionIdBytes, 'b'),
                              .primary_key = {kSpace, {}},
                              .locks_shards = true});
  shard.run(codec::LockShardStep{.keyspace = kEtcdKeyspace, .name = name}.encode());
  shard.now_ms += 1000;
  EXPECT_TRUE(run(etcd_put("a")).starts_with("!claimed"));
  EXPECT_EQ(due_tick(), "");
  shard.run(codec::UnlockShardStep{.keyspace = kEtcdKeyspace, .name = name}.encode());
  EXPECT_NE(due_tick(), "");
  run(etcd_put("a"));
  EXPECT_EQ(etcd_status(shard).header.revision, 2);
}

TEST_F(EtcdShard, ARetainedTimestampShowsTheRowsOfItsTime) {
  shard.run({.code = OpCode::retain_history,
             .keyspace = kEtcdKeyspace,
             .flags = codec::kRetainByPolicy,
             .number = 60'000});
  run(etcd_put("a"));
  const Operation scan{.code = OpCode::scan,
                       .keyspace = kEtcdKeyspace,
                       .flags = codec::kScanWithValues,
                       .number = 100};
  const std::string rows = shard.read(scan);
  const codec::Timestamp then = codec::last_timestamp_of(shard.now_ms);
  shard.now_ms += 10;
  run(etcd_put("b"));
  run(etcd_command(CommandKind::delete_range, etcd::DeleteRangeRequest{.key = "a"}));
  ASSERT_NE(shard.read(scan), rows);
  std::string results;
  ASSERT_TRUE(shard.machine().read(
      command({{.code = OpCode::as_of, .keyspace = kEtcdKeyspace, .number = then}, scan}),
      results));
  EXPECT_EQ(text_of(results), "ok " + rows);
}

// The survivor's log time says nothing about the revisions that it has missed: a restore or an
// earlier recovery may have raised them to a later time.
TEST_F(EtcdShard, UnsafeRecoverySkipsToThePresentTime) {
  run(etcd_command(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1}));
  run(etcd_put("a", 1));
  ASSERT_TRUE(shard.machine().recover_as(model::ShardId(9), nullptr).has_value());
  Replica successor(world, model::ShardId(9), {}, etcd_shard_options());
  successor.now_ms = 5'000'000;
  EXPECT_EQ(etcd_status_error(successor), etcd::Error::no_leader);
  const std::string tick =
      successor.machine().expired_command(base::WallTime::from_milliseconds(successor.now_ms), 16);
  ASSERT_NE(tick, "");
  successor.apply({}, {tick});
  const etcd::StoreStatus status = etcd_status(successor);
  EXPECT_EQ(status.header, (etcd::ResponseHeader{.revision = 5'000'000'000, .raft_term = 2}));
  EXPECT_EQ(status.compact_revision, status.header.revision);
  EXPECT_EQ(status.key_count, 1U);  // the time without a leader has not ended the lease
}

TEST_F(EtcdShard, UnsafeRecoveryKeepsAPendingDeletionAndRestartsLeases) {
  shard.raise_version(model::kClusterVersionEtcdRecovery);
  run(etcd_command(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1}));
  run(etcd_put("lock", 1));
  const auto tick_for = [](Replica& replica, int ms) {
    for (int passed = 0; passed < ms; passed += 100) {
      replica.now_ms += 100;
      replica.apply({}, {etcd_command(CommandKind::tick, etcd::Empty())});
    }
  };
  tick_for(shard, 1500);
  // The first key uses up what a delete removes at once.
  run(etcd_command(CommandKind::put,
                   etcd::PutRequest{.key = "a1", .value = std::string(std::size_t{8} << 20, 'v')}));
  run(etcd_put("a2"));
  run(etcd_command(CommandKind::delete_range,
                   etcd::DeleteRangeRequest{.key = "a", .range_end = "b"}));
  ASSERT_TRUE(shard.machine().recover_as(model::ShardId(9), nullptr).has_value());
  Replica successor(world, model::ShardId(9), {}, etcd_shard_options());
  successor.now_ms = shard.now_ms;
  tick_for(successor, 1900);
  EXPECT_EQ(etcd_status(successor).key_count, 1U);
  tick_for(successor, 300);
  EXPECT_EQ(etcd_status(successor).key_count, 0U);
}

TEST_F(EtcdShard, UnsafeRecoverySkipsRevisionsIfTheSurvivorMissedEveryWrite) {
  ASSERT_TRUE(shard.machine().recover_as(model::ShardId(9), nullptr).has_value());
  Replica successor(world, model::ShardId(9), {}, etcd_shard_options());
  successor.now_ms = 5'000'000;
  EXPECT_EQ(etcd_status_error(successor), etcd::Error::no_leader);
  successor.apply({}, {etcd_put("a", /*lease=*/7)});  // refused
  EXPECT_EQ(etcd_status_error(successor), etcd::Error::no_leader);
  successor.apply({}, {etcd_put("a"), etcd_put("b")});
  EXPECT_EQ(etcd_status(successor).header,
            (etcd::ResponseHeader{.revision = 5'000'000'002, .raft_term = 2}));
}

TEST_F(EtcdShard, AKeyspaceForARestoreIsClosedUntilALoadFinishes) {
  model::ShardBounds bounds = whole_etcd_keyspace();
  bounds.keyspace = model::etcd_keyspace_id(kEtcdKeyspace, /*is_for_restore=*/true);
  for (const std::uint64_t epoch : {1U, 2U}) {  // 2: after an unsafe recovery without rows
    World own;
    Replica closed(own, kEtcdShard, {}, etcd_shard_options());
    bounds.epoch = model::Epoch(epoch);
    closed.define(bounds);
    const auto write = [&](CommandKind kind, const auto& request) {
      closed.apply(
          {}, {etcd::encode_shard_command(bounds.keyspace, {.kind = kind,
                                                            .caller = {.is_internal = true},
                                                            .request = etcd::encode(request)})});
    };
    const auto keys = [&] {
      const std::string range =
          etcd::encode(etcd::RangeStepRequest{.range = {.key = "a", .range_end = "z"}});
      std::string results;
      EXPECT_TRUE(closed.machine().read(
          etcd::encode_shard_command(bounds.keyspace,
                                     {.kind = CommandKind::range_step, .request = range}),
          results));
      const etcd::Reply reply = etcd::decode_shard_results(results).value();
      return reply.error != etcd::Error::none
                 ? -1
                 : etcd::decode<etcd::RangeStepResponse>(reply.body).value().count;
    };
    EXPECT_EQ(keys(), -1);
    write(CommandKind::put, etcd::PutRequest{.key = "a"});
    write(CommandKind::configure, etcd::StoreSettings());
    EXPECT_EQ(keys(), -1);
    write(CommandKind::load, etcd::LoadRequest{.finish = true, .load_id = 5, .begin = true});
    EXPECT_EQ(keys(), 0);
    write(CommandKind::put, etcd::PutRequest{.key = "b"});
    EXPECT_EQ(keys(), 1);
  }
}

TEST_F(EtcdShard, ASnapshotMakesAnEmptyReplicaAnEtcdShard) {
  run(etcd_command(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1}));
  run(etcd_put("a", 1));
  const std::uint64_t hash = shard.hash();
  const std::vector<port::FamilyRange> ranges = shard.machine().ranges();
  const auto tables = world.engine().export_ranges(*world.engine().snapshot(), ranges, "out");
  ASSERT_TRUE(tables.has_value());
  ASSERT_TRUE(shard.machine().erase().has_value());
  Replica empty(world, kEtcdShard, {}, {.learns_bounds = true});
  empty.define(whole_etcd_keyspace());
  ASSERT_EQ(etcd_status(empty).header.revision, 1);

  const auto extra = world.engine().new_batch();
  ASSERT_TRUE(world.engine().ingest_replacing(ranges, *tables, *extra).has_value());
  ASSERT_TRUE(empty.machine().reload().has_value());
  EXPECT_EQ(empty.hash(), hash);
  EXPECT_EQ(etcd_status(empty).header.revision, 2);
  EXPECT_LE(empty.machine().idle_until().as_milliseconds(), shard.now_ms + 250);  // it ticks
}

class EtcdErrors final : public ApplyListener {
 public:
  void on_result(model::SessionId, model::Serial,
                 const base::Result<base::ByteView>& results) override {
    all.push_back(etcd::decode_shard_results(results.value()).value().error);
  }
  void on_state_hash(model::LogIndex, std::uint64_t) override {}

  std::vector<etcd::Error> all;
};

// An entry holds thousands of small commands, and every replica keeps all their replies in memory.
TEST_F(EtcdShard, TheRepliesOfOneEntryAreBounded) {
  run(etcd_command(CommandKind::put,
                   etcd::PutRequest{.key = "a", .value = std::string(std::size_t{1} << 20, 'v')}));
  const etcd::TxnRequest reads =
      etcd::testing::txn_of({}, std::vector(15, etcd::testing::get_op("a", "b")));
  std::vector<std::string> commands(10, etcd_command(CommandKind::txn, reads));
  commands.push_back(etcd_command(CommandKind::lease_keep_alive, etcd::Empty()));
  EtcdErrors errors;
  for (const std::vector<std::string>& entry : {commands, {etcd_put("b")}}) {
    shard.append({}, entry);
    ASSERT_TRUE(shard.machine().apply({&shard.log().back(), 1}, errors).has_value());
  }
  std::vector<etcd::Error> expected(12, etcd::Error::none);
  expected[9] = etcd::Error::too_many_requests;
  EXPECT_EQ(errors.all, expected);
}

TEST(EtcdCommands, AFullDiskAcceptsThoseThatAddNothing) {
  using etcd::testing::delete_op;
  using etcd::testing::txn_of;
  const auto accepts = [](CommandKind kind, const auto& request) {
    return codec::only_removes(etcd_command(kind, request));
  };
  for (const CommandKind kind : {CommandKind::compact, CommandKind::delete_range,
                                 CommandKind::lease_revoke, CommandKind::lease_keep_alive}) {
    EXPECT_TRUE(accepts(kind, etcd::Empty()));
  }
  for (const CommandKind kind : {CommandKind::put, CommandKind::lease_grant, CommandKind::load}) {
    EXPECT_FALSE(accepts(kind, etcd::Empty()));
  }
  const etcd::Compare compare{.target = etcd::CompareTarget::mod, .key = "a", .mod_revision = 2};
  const etcd::TxnRequest removes =
      txn_of({compare}, {delete_op("a")}, {etcd::testing::get_op("a", "b")});
  const etcd::TxnRequest puts = txn_of({}, {}, {etcd::testing::put_op("a")});
  EXPECT_TRUE(accepts(CommandKind::txn, txn_of({}, {{removes}})));
  EXPECT_FALSE(accepts(CommandKind::txn, puts));
  EXPECT_FALSE(accepts(CommandKind::txn, txn_of({}, {{removes}, {puts}})));
}

// The kind and the request of a random write. Most of them scan.
std::pair<CommandKind, std::string> random_etcd_write(base::Prng& random, std::int64_t revision) {
  const auto key = [&] { return std::string(1, static_cast<char>('a' + random.below(8))); };
  const std::int64_t lease = random.between(1, 3);
  const std::int64_t past = revision - random.between(0, 8);
  switch (random.below(10)) {
    case 0:
      return {CommandKind::lease_grant, etcd::encode(etcd::LeaseGrantRequest{.id = lease})};
    case 1:
      return {CommandKind::compact, etcd::encode(etcd::CompactionRequest{.revision = past})};
    case 2:
      return {CommandKind::delete_range,
              etcd::encode(etcd::DeleteRangeRequest{.key = key(), .range_end = key()})};
    case 3:
    case 4:
      return {CommandKind::tick, {}};
    default:
      const etcd::PutRequest put{.key = key(), .value = key(), .lease = lease % 2 * lease};
      return {CommandKind::txn,
              etcd::encode(etcd::testing::txn_of({}, {{put}, {etcd::testing::all_keys_at(past)}}))};
  }
}

// One replica writes each entry at once. The other buffers its writes, applies in batches and
// crashes. Both must answer as a store in memory does.
void compare_etcd_replicas(std::uint64_t seed) {
  base::Prng random(seed);
  etcd::testing::StoreWorld reference;
  World first_world;
  World second_world;
  Replica first(first_world, kEtcdShard, {},
                {.learns_bounds = true, .write_behind_bytes = 0, .cache_bytes = 0});
  Replica second(second_world, kEtcdShard, {},
                 {.learns_bounds = true, .write_behind_bytes = 1000 + random.below(10'000)});
  first.define(whole_etcd_keyspace());
  second.define(whole_etcd_keyspace());
  for (int i = 0; i < 200; ++i) {
    first.now_ms = second.now_ms = reference.now_ms += random.between(0, 400);
    const auto [kind, request] = random_etcd_write(random, reference.status().header.revision);
    const std::string encoded = etcd::encode_shard_command(
        kEtcdKeyspace, {.kind = kind, .caller = reference.caller, .request = request});
    std::string expected;
    codec::ResultWriter(expected).bytes(
        etcd::encode_reply(reference.execute(kind, request).reply()));
    ASSERT_EQ(first.apply({}, {encoded}).at(0), text_of(expected));
    second.append({}, {encoded});
    if (random.chance(1, 20)) {
      second.stop();
      second_world.crash();
      second.restart(1 + random.below(20));
    } else if (random.chance(1, 3)) {
      second.apply_rest();
    } else {
      continue;
    }
    ASSERT_EQ(second.told.results.back(), text_of(expected));
    if (random.chance(1, 5)) {
      second.machine().wait_for_write();
      second_world.checkpoint();
    }
  }
  second.apply_rest();
  EXPECT_EQ(first.hash(), second.hash());
}

TEST(EtcdReplicas, AgreeUnderAnyBatchingAndRestarts) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    compare_etcd_replicas(seed);
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
