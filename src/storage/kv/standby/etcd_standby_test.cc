// Tests of an etcd shard behind a standby fence.
#include "codec/etcd/reply_head.h"
#include "storage/etcd/store_world_test.h"
#include "storage/kv/standby/standby_world_test.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

class EtcdStandbyTest : public ::testing::Test {
 protected:
  using Kind = etcd::CommandKind;

  void SetUp() override {
    primary->define(mvcc::all_keys());
    standby->define(mvcc::all_keys());
    standby->now_ms += 60'000;
    cursor = set_fence(*primary, {.epoch = 1, .retention_ms = kStandbyRetentionMs}).latest_change;
    set_fence(*standby, {.epoch = 1, .mode = StandbyMode::read_only});
  }

  template <typename Request>
  static std::string encode(Kind kind, const Request& request) {
    return etcd::encode_shard_command(
        kInPieces,
        {.kind = kind, .caller = {.is_internal = true}, .request = etcd::encode(request)});
  }
  static std::string put(Replica& shard, const std::string& key, std::int64_t lease = 0) {
    return shard.apply({}, {encode(Kind::put, etcd::PutRequest{.key = key, .lease = lease})}).at(0);
  }
  static etcd::StoreStatus status(Replica& shard) {
    std::string results;
    EXPECT_TRUE(shard.machine().read(encode(Kind::status, etcd::Empty()), results));
    const etcd::Reply reply = etcd::decode_shard_results(results).value();
    EXPECT_EQ(reply.error, etcd::Error::none);
    return etcd::decode<etcd::StoreStatus>(reply.body).value();
  }
  static std::string rows(Replica& shard) {
    return shard.read({.code = OpCode::scan,
                       .keyspace = kInPieces,
                       .flags = codec::kScanWithValues,
                       .number = 1000});
  }
  std::string next_changes() {
    const std::string changes = take_encoded_changes(Log{*primary}, cursor);
    return command({codec::ApplyChangesStep{kInPieces, {}, changes}.encode()});
  }
  void follow() { EXPECT_EQ(standby->apply({}, {next_changes()}).at(0), "ok"); }
  void grant_lease_with_key() {
    primary->apply({}, {encode(Kind::lease_grant, etcd::LeaseGrantRequest{.ttl = 2, .id = 1})});
    put(*primary, "leased", 1);
  }
  static void tick_for(Replica& shard, int ms) {
    for (; ms > 0; ms -= 100) {
      shard.now_ms += 100;
      if (const std::string tick = due_command(shard); !tick.empty()) {
        shard.apply({}, {tick});
      }
    }
  }

  World primary_world;
  World standby_world;
  std::unique_ptr<Replica> primary = mvcc::open_shard(primary_world, 2);
  std::unique_ptr<Replica> standby = mvcc::open_shard(standby_world, 2);
  Timestamp cursor = 0;
};

TEST_F(EtcdStandbyTest, TheRowsFollowAndWakeWatchers) {
  const std::uint64_t header = standby->machine().await(kInPieces, etcd::kHeaderRowKey);
  grant_lease_with_key();
  put(*primary, "plain");
  follow();
  EXPECT_EQ(standby->told.awaited, std::vector<std::uint64_t>{header});
  EXPECT_EQ(status(*standby).key_count, 2U);
  EXPECT_EQ(put(*standby, "client"), "!read_only");
  tick_for(*primary, 3000);
  follow();
  EXPECT_EQ(status(*standby).key_count, 1U);
  EXPECT_EQ(rows(*standby), rows(*primary));
  standby->split(model::ShardId(3), "V");
  EXPECT_TRUE(standby->told.splits.empty());
}

TEST_F(EtcdStandbyTest, ALeaseRunsOnlyAfterTheFenceOpens) {
  grant_lease_with_key();
  follow();
  tick_for(*standby, 5000);
  set_fence(*standby, {.epoch = 2});
  tick_for(*standby, 500);
  EXPECT_EQ(status(*standby).header.revision, 2);
  EXPECT_EQ(status(*standby).key_count, 1U);
  tick_for(*standby, 2000);
  EXPECT_EQ(status(*standby).key_count, 0U);
}

TEST_F(EtcdStandbyTest, APromotionRestartsLeasesAndEndsTheMarkOnReads) {
  standby->raise_version(model::kClusterVersionEtcdRecovery);
  const auto is_marked = [this] {
    std::string results;
    EXPECT_TRUE(standby->machine().read(encode(Kind::status, etcd::Empty()), results));
    return etcd::decode<etcd::ReplyHead>(etcd::decode_shard_results(results)->body)->is_standby;
  };
  grant_lease_with_key();
  tick_for(*primary, 1500);
  follow();
  EXPECT_TRUE(is_marked());
  set_fence(*standby, {.epoch = 2, .raises_revisions = true});
  EXPECT_FALSE(is_marked());
  tick_for(*standby, 1800);
  EXPECT_EQ(status(*standby).key_count, 1U);
  tick_for(*standby, 500);
  EXPECT_EQ(status(*standby).key_count, 0U);
}

TEST_F(EtcdStandbyTest, APromotionRaisesTheRevisionOnceAndAfterTheLastWriteIntent) {
  put(*primary, "a");
  ASSERT_TRUE(prepare(*standby, 1, next_changes()));
  const codec::SetStandbyFenceStep promote{.epoch = 2, .raises_revisions = true};
  EXPECT_EQ(set_fence(*standby, promote).epoch, 1U);
  resolve(*standby, 1, "", {.commits = true, .timestamp = Log{*standby}.status().now});
  set_fence(*standby, promote);
  const etcd::StoreStatus raised = status(*standby);
  EXPECT_GT(raised.header.revision, 1'000'000'000);
  EXPECT_EQ(raised.compact_revision, raised.header.revision);
  set_fence(*standby, promote);
  put(*standby, "b");
  EXPECT_EQ(status(*standby).header.revision, raised.header.revision + 1);
}

TEST_F(EtcdStandbyTest, AnEmptyShardRaisesTheRevisionOnlyIfItBecomesAStore) {
  for (Replica* const shard : {primary.get(), standby.get()}) {
    set_fence(*shard, {.epoch = 2, .raises_revisions = true});
  }
  put(*standby, "a");
  EXPECT_GT(status(*standby).header.revision, 1'000'000'000);
  EXPECT_EQ(primary->read({.code = OpCode::random_key, .keyspace = kInPieces}), "nil");
  primary->split(model::ShardId(3), "V");
  EXPECT_EQ(primary->told.splits.size(), 1U);
}

TEST_F(EtcdStandbyTest, RowsDoNotMixWithRedisKeys) {
  const std::string key = encode_changes({{.key = "k", .new_value = "v"}});
  EXPECT_EQ(standby->run(codec::ApplyChangesStep{kInPieces, "k", key}.encode()), "ok");
  put(*primary, "a");
  EXPECT_TRUE(standby->apply({}, {next_changes()}).at(0).starts_with("!refused"));
  set_fence(*primary, {.epoch = 2, .mode = StandbyMode::read_only});
  EXPECT_TRUE(
      primary->run(codec::ApplyChangesStep{kInPieces, "k", key}.encode()).starts_with("!refused"));
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
