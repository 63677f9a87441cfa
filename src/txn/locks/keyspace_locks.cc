#include "txn/locks/keyspace_locks.h"

#include "txn/locks/shard_lock.h"

namespace ostraka::txn {

void KeyspaceLocks::take(std::set<model::KeyspaceId> keyspaces, std::set<model::KeyspaceId> flushed,
                         std::move_only_function<void(base::Status)> done) {
  if (!attempt_->sealing.has_value()) {
    attempt_->sealing = sealing_name(coordinator_, *attempt_);
  }
  keyspaces_.insert(keyspaces.begin(), keyspaces.end());
  seal_keyspaces(
      coordinator_, attempt_,
      {.name = *attempt_->sealing,
       .keyspaces = std::move(keyspaces),
       .emptied = std::move(flushed),
       .deadline = attempt_->deadline},
      [attempt = attempt_, then = std::move(done)](const base::Result<Sealed>& sealed) mutable {
        if (!sealed.has_value()) {
          then(std::unexpected(sealed.error()));
          return;
        }
        attempt->sealed.insert(sealed->shards.begin(), sealed->shards.end());
        attempt->sealed_at.add(sealed->moments);
        then({});
      });
}

}  // namespace ostraka::txn
