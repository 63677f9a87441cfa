#include "routing/router/sharded/api_guard.h"

#include "codec/txn/transaction.h"

#include <algorithm>
#include <array>
#include <vector>

namespace ostraka::router {
namespace {

using codec::OpCode;

// A backup locks the shard to choose a timestamp, and then reads the rows as of that timestamp. The
// transaction steps release the lock, also after a crash of its coordinator.
bool is_step_of_backup(const codec::Operation& operation) {
  constexpr std::array kSteps{OpCode::choose_snapshot_timestamp,
                              OpCode::retain_history,
                              OpCode::mvcc_status,
                              OpCode::mvcc_rows,
                              OpCode::resolve,
                              OpCode::check_status,
                              OpCode::forget};
  if (operation.code == OpCode::shard_lock) {  // without either flag, its commit flushes the shard
    return (operation.flags & (codec::kShardLockKeepsKeys | codec::kShardLockEnds)) != 0;
  }
  return std::ranges::find(kSteps, operation.code) != kSteps.end();
}

// A standby copies the rows and their changes. It writes them in transactions that lock the empty
// key, and an etcd command that meets such a lock queues for the same key.
bool is_step_of_standby(const codec::Operation& operation) {
  constexpr std::array kShardSteps{OpCode::change_log_status, OpCode::read_changes,
                                   OpCode::close_timestamp, OpCode::export_changes,
                                   OpCode::set_standby_fence};
  constexpr std::array kKeySteps{OpCode::apply_changes, OpCode::lock, OpCode::is_lock_granted,
                                 OpCode::commit};
  return std::ranges::find(kShardSteps, operation.code) != kShardSteps.end() ||
         (operation.key.empty() && std::ranges::find(kKeySteps, operation.code) != kKeySteps.end());
}

base::Status check_not_etcd(const ShardMap& map, model::KeyspaceId keyspace) {
  const model::KeyspaceRecord* const record = map.keyspace(keyspace);
  if (record != nullptr && record->api == model::KeyspaceApi::etcd) {
    return base::fail(base::ErrorCode::unsupported,
                      "keyspace '" + record->name + "' has the etcd API: use an etcd client");
  }
  return {};
}

}  // namespace

base::Status check_not_multi_leader(const ShardMap& map, const codec::Operation& operation) {
  for (const model::KeyspaceId keyspace : {operation.keyspace, operation.keyspace2}) {
    const model::KeyspaceRecord* const record = map.keyspace(keyspace);
    if (record != nullptr && record->sites.is_multi_leader()) {
      return base::fail(base::ErrorCode::unsupported,
                        "a multi-leader keyspace does not support FLUSHDB, FLUSHALL or SWAPDB: "
                        "delete the keys instead");
    }
  }
  return {};
}

base::Status check_api(const ShardMap& map, const codec::Operation& operation) {
  if (is_etcd_operation(operation.code)) {
    const model::KeyspaceRecord* const record = map.keyspace(operation.keyspace);
    if (record == nullptr ? !model::is_partitioned(operation.keyspace)
                          : record->api != model::KeyspaceApi::etcd) {
      return base::fail(base::ErrorCode::unsupported, "the keyspace does not have the etcd API");
    }
    return {};
  }
  if (is_step_of_backup(operation) || is_step_of_standby(operation)) {
    return {};
  }
  OSTRAKA_TRY(check_not_etcd(map, operation.keyspace));
  OSTRAKA_TRY(check_not_etcd(map, operation.keyspace2));
  if (operation.code == OpCode::run_script) {
    OSTRAKA_ASSIGN(const std::vector<codec::QualifiedKey> declared,
                   codec::decode_qualified_keys(operation.key2));
    for (const codec::QualifiedKey& key : declared) {
      OSTRAKA_TRY(check_not_etcd(map, key.keyspace));
    }
  }
  return {};
}

}  // namespace ostraka::router
