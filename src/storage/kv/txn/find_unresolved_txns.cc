#include "storage/kv/txn/find_unresolved_txns.h"

#include "codec/txn/transaction.h"

#include <string>
#include <vector>

namespace ostraka::kv {

UnresolvedTxns find_unresolved_txns(const ShardState& state, base::WallTime now, std::size_t max) {
  UnresolvedTxns found;
  if (state.work.is_open()) {
    found.has_unresolved = true;  // unknown for now, so the caller must ask again
    return found;
  }
  const LockTable& locks = state.locks;
  found.has_unresolved = locks.has_locks() || !locks.txn_records().empty();
  if (state.meta.extent.frozen() ||
      (locks.has_locks() && !state.meta.extent.bounds().has_value())) {
    return found;  // the neighbour adopts the state, or it is checked again after a thaw
  }
  const std::int64_t overdue = now.as_milliseconds() - codec::kLockLeaseMs;
  for (const auto& row : locks.queues().all()) {
    for (const KeyLock& lock : row->value) {
      if (lock.heartbeat_ms > overdue ||
          (locks.shard_lock().has_value() && locks.shard_lock()->id == lock.id.view())) {
        continue;  // the shard lock's own keys are resolved with it
      }
      auto& kind = lock.is_prepared() ? found.prepared : found.expired_locks;
      const std::string who(lock.is_prepared() ? lock.name.view() : lock.id.view());
      if (kind.size() < max || kind.contains(who)) {
        kind[who].push_back({.keyspace = state.meta.extent.bounds()->keyspace, .key = row->key});
      }
    }
  }
  if (const std::optional<KeyLock>& shard_lock = locks.shard_lock();
      shard_lock.has_value() &&
      shard_lock->heartbeat_ms <= now.as_milliseconds() - codec::kShardLockLeaseMs) {
    const model::ShardBounds& bounds = *state.meta.extent.bounds();
    found.prepared[std::string(shard_lock->name.view())].push_back(
        {.keyspace = bounds.keyspace, .key = bounds.lower});
  }
  for (const auto& row : locks.txn_records().all()) {
    const TxnRecord& decision = row->value;
    if (decision.taken_ms > overdue || found.committed.size() + found.aborted.size() >= max) {
      continue;
    }
    if (decision.is_committed) {
      found.committed[decision.name] = {.keys = codec::decode_qualified_keys(decision.keys)
                                                    .value_or(std::vector<codec::QualifiedKey>()),
                                        .timestamp = decision.timestamp};
    } else if (const auto name = codec::decode_txn_meta(decision.name);
               name.has_value() && name->expiry_ms < now.as_milliseconds()) {
      found.aborted.push_back(decision.name);
    }
  }
  return found;
}

}  // namespace ostraka::kv
