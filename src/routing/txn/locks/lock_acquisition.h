// Lock acquisition: joins the lock queues of all keys at once, and waits until each lock is
// granted.
//
// Invariant: every queue is ordered by age. A transaction waits only for an older transaction or
// for a prepared one, which waits for nothing. So no deadlock can form, and the oldest transaction
// always makes progress.
//
// The queues provide fairness, not safety. If a lock expires or an older transaction overtakes it,
// its transaction only has to retry. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "routing/txn/coordinator.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>

namespace ostraka::txn {

// Locks are renewed at this interval, well within their lease.
inline constexpr base::Duration kLockRenewalInterval =
    base::Duration::milliseconds(codec::kLockLeaseMs * 2 / 5);

struct LockRequester {
  std::int64_t since = 0;  // Coordinator::next_priority(); the same for all attempts
  bool is_non_blocking = false;
  bool is_held_by_client = false;                      // between its commands
  base::Instant waits_until = base::Instant::never();  // then it proceeds without the locks
};

// Skips keys of unsharded keyspaces. Whatever the outcome, the attempt records the keys to release.
void lock_keys(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
               const std::set<codec::QualifiedKey>& keys, LockRequester requester,
               std::move_only_function<void(base::Status)> done);
// Renews all locks of the attempt, and ignores the replies.
void renew_locks(Coordinator& coordinator, const TxnAttempt& attempt, LockRequester requester,
                 port::Closure done);

}  // namespace ostraka::txn
