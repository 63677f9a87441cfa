// Tests that routing keeps Redis operations and etcd commands in their own keyspaces.
#include "routing/router/sharded/api_guard.h"

#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "routing/router/sharded/command_route.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::router {
namespace {

using codec::OpCode;

class ApiGuardTest : public ::testing::Test {
 protected:
  static constexpr model::KeyspaceId kRedis = model::kPartitionedFirst;
  static constexpr model::KeyspaceId kEtcd{model::kPartitionedFirst.value() + 1};
  static constexpr model::KeyspaceId kUnsharded{1};

  static ShardMap two_keyspaces() {
    model::Directory directory;
    for (const model::KeyspaceId id : {kRedis, kEtcd}) {
      directory.keyspaces.emplace_back().id = id;
      directory.shards.emplace_back().id = model::ShardId(id.value());
      directory.shards.back().bounds.keyspace = id;
    }
    directory.keyspaces.back().api = model::KeyspaceApi::etcd;
    return ShardMap(std::move(directory));
  }
  bool is_refused(const codec::Operation& operation) {
    const base::Result<CommandRoute> route = finder_.find(map_, operation);
    EXPECT_TRUE(route.has_value() || route.error().code == base::ErrorCode::unsupported);
    return !route.has_value();
  }

  const ShardMap map_ = two_keyspaces();
  RouteFinder finder_;
};

TEST_F(ApiGuardTest, RedisOperationsAreRefusedOnEitherSide) {
  for (const OpCode code : {OpCode::get, OpCode::set, OpCode::scan, OpCode::count,
                            OpCode::flush_keyspace, OpCode::run_script, OpCode::view, OpCode::lock,
                            OpCode::export_chunks, OpCode::import_chunk}) {
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kEtcd, .key = "k"}))
        << static_cast<int>(code);
    EXPECT_FALSE(is_refused({.code = code, .keyspace = kRedis})) << static_cast<int>(code);
  }
  for (const OpCode code : {OpCode::copy, OpCode::swap_keyspaces}) {
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kUnsharded, .keyspace2 = kEtcd}));
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kEtcd, .keyspace2 = kRedis}));
  }
  std::string declared;
  codec::append_qualified_key(declared, kEtcd, "k");
  EXPECT_TRUE(is_refused({.code = OpCode::run_script, .keyspace = kRedis, .key2 = declared}));
}

TEST_F(ApiGuardTest, ABackupMayLockAndReadButNotFlush) {
  EXPECT_FALSE(is_refused(codec::LockShardStep{.keyspace = kEtcd}.encode()));
  EXPECT_FALSE(is_refused(codec::UnlockShardStep{.keyspace = kEtcd}.encode()));
  EXPECT_FALSE(is_refused({.code = OpCode::mvcc_rows, .keyspace = kEtcd}));
  EXPECT_TRUE(is_refused(codec::LockShardStep{.keyspace = kEtcd, .flushes = true}.encode()));
}

TEST_F(ApiGuardTest, ABackupMayChooseATimestampForAnEtcdKeyspaceAlone) {
  const codec::Operation choose{.code = OpCode::choose_snapshot_timestamp, .keyspace = kEtcd};
  EXPECT_TRUE(finder_.find(map_, codec::command_of({&choose, 1})).has_value());
}

TEST_F(ApiGuardTest, AStandbyMayCopyRowsUnderTheEmptyKey) {
  for (const OpCode code : {OpCode::apply_changes, OpCode::lock, OpCode::commit}) {
    EXPECT_FALSE(is_refused({.code = code, .keyspace = kEtcd}));
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kEtcd, .key = "k"}));
  }
  for (const OpCode code : {OpCode::set_standby_fence, OpCode::export_changes, OpCode::read_changes,
                            OpCode::change_log_status, OpCode::close_timestamp}) {
    EXPECT_FALSE(is_refused({.code = code, .keyspace = kEtcd}));
  }
  EXPECT_TRUE(is_refused({.code = OpCode::retain_changes, .keyspace = kEtcd}));
}

TEST_F(ApiGuardTest, EtcdCommandsNeedAnEtcdKeyspace) {
  for (const OpCode code : {OpCode::etcd_read, OpCode::etcd_write}) {
    EXPECT_FALSE(is_refused({.code = code, .keyspace = kEtcd}));
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kRedis}));
    EXPECT_TRUE(is_refused({.code = code, .keyspace = kUnsharded}));
  }
}

}  // namespace
}  // namespace ostraka::router
