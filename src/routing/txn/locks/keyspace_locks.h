// The keyspaces that one attempt has locked with shard locks (shard_lock.h). The locked shards are
// recorded in the TxnAttempt, so they are unlocked when it commits or aborts.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "routing/txn/coordinator.h"

#include <functional>
#include <memory>
#include <set>
#include <utility>

namespace ostraka::txn {

class KeyspaceLocks {
 public:
  KeyspaceLocks(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt)
      : coordinator_(coordinator), attempt_(std::move(attempt)) {}

  // True from the call of take() on.
  [[nodiscard]] bool has(model::KeyspaceId keyspace) const { return keyspaces_.contains(keyspace); }
  // Locks all shards of `keyspaces`. The commit will empty the keyspaces in `flushed`. All errors
  // are definite.
  void take(std::set<model::KeyspaceId> keyspaces, std::set<model::KeyspaceId> flushed,
            std::move_only_function<void(base::Status)> done);

 private:
  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  std::set<model::KeyspaceId> keyspaces_;
};

}  // namespace ostraka::txn
