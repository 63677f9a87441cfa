// Shard lock: gives one transaction exclusive access to all shards of some keyspaces. FLUSHDB,
// SWAPDB and scans in a transaction need it, because a read-set check cannot detect an inserted
// key. A backup needs it to choose its timestamp.
//
// The coordinator sends a LockShardStep to the first shard, and then to all others: of two
// competing transactions, one gets all shards instead of each getting some. A locked shard refuses
// the commands of other clients, and neither splits nor merges. Write intents that exist already
// are still resolved, and the coordinator repeats the step until the shard reports that none is
// left. The meta shard is never locked; it keeps the transaction record.
//
// Invariant: on success, the bounds that the locked shards have reported cover each keyspace
// without a gap, and no other transaction has a write intent in them. This does not depend on the
// shard map being current.
//
// Failures:
// - The shard map is stale: the reported bounds leave a gap, and the shard at the gap is locked
//   next.
// - Another transaction holds a shard lock, a shard does not reply, or the deadline passes: the
//   coordinator unlocks every shard that it has asked, and the error is definite.
// - The coordinator fails, an unlock is lost, or the lock is held for longer than
//   codec::kShardLockLeaseMs: recovery (routing/txn/recovery.h) checks the status in the meta shard
//   and ends the lock accordingly. If there is no commit record yet, the check aborts the
//   transaction, so it cannot commit after losing a lock.
// - A leader changes: the lock is replicated state and stays.
//
// Design: docs/design/0017. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "port/task/task.h"
#include "routing/txn/commit/prepare_timestamps.h"
#include "routing/txn/coordinator.h"

#include <memory>
#include <set>
#include <vector>

namespace ostraka::txn {

struct ShardLockRequest {
  codec::TxnMeta name;
  std::set<model::KeyspaceId> keyspaces;     // sharded keyspaces only
  std::set<model::KeyspaceId> flushed = {};  // keyspaces that the commit flushes
  base::Instant deadline;
};

struct LockedShards {
  std::vector<codec::QualifiedKey> shards;  // identified by their lower bounds
  PrepareTimestamps timestamps;
};

// The metadata of an attempt that takes shard locks. Its record is in the meta shard.
[[nodiscard]] codec::TxnMeta make_shard_lock_meta(Coordinator& coordinator,
                                                  const TxnAttempt& attempt);

// All errors are definite, and the shards are unlocked again.
port::Task<base::Result<LockedShards>> lock_keyspaces(Coordinator* coordinator,
                                                      std::shared_ptr<TxnAttempt> attempt,
                                                      ShardLockRequest request);

}  // namespace ostraka::txn
