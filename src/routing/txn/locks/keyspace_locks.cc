#include "routing/txn/locks/keyspace_locks.h"

#include "routing/txn/locks/shard_lock.h"

namespace ostraka::txn {

void KeyspaceLocks::take(std::set<model::KeyspaceId> keyspaces, std::set<model::KeyspaceId> flushed,
                         std::move_only_function<void(base::Status)> done) {
  if (!attempt_->shard_lock_meta.has_value()) {
    attempt_->shard_lock_meta = make_shard_lock_meta(coordinator_, *attempt_);
  }
  keyspaces_.insert(keyspaces.begin(), keyspaces.end());
  ShardLockRequest request{.name = *attempt_->shard_lock_meta,
                           .keyspaces = std::move(keyspaces),
                           .flushed = std::move(flushed),
                           .deadline = attempt_->deadline};
  coordinator_.tasks().spawn(
      lock_keyspaces(&coordinator_, attempt_, std::move(request)),
      [attempt = attempt_,
       then = std::move(done)](const base::Result<LockedShards>& shard_locks) mutable {
        if (!shard_locks.has_value()) {
          then(std::unexpected(shard_locks.error()));
          return;
        }
        attempt->shard_locks.insert(shard_locks->shards.begin(), shard_locks->shards.end());
        attempt->shard_lock_timestamps.add(shard_locks->timestamps);
        then({});
      });
}

}  // namespace ostraka::txn
