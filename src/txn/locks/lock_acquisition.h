// Takes a place in the queues of keys, all at once, and waits for its turn at each. Every queue is
// in the order of age, so whoever waits, waits for somebody older or for one that is staged, which
// waits for nobody: no circle can form, and the oldest is never kept from its keys.
//
// That is for fairness only: a claim that has lapsed, or was passed by an older one that came late,
// makes its transaction begin again, and nothing worse. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "txn/coordinator.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>

namespace ostraka::txn {

// Claims are made again so often while they are wanted, well within their lease.
inline constexpr base::Duration kLockRenewalInterval =
    base::Duration::milliseconds(codec::kLockLeaseMs * 2 / 5);

struct LockRequester {
  std::int64_t since = 0;  // Coordinator::next_priority(); the same for all attempts of a command
  bool is_non_blocking = false;
  base::Instant waits_until = base::Instant::never();  // then it goes on without its turn
};

// Keys of whole keyspaces are left out. Whatever the end, the attempt knows what it has to release.
void lock_keys(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
               const std::set<codec::QualifiedKey>& keys, LockRequester requester,
               std::move_only_function<void(base::Status)> done);
// All that the attempt has, whatever the shards say.
void renew_locks(Coordinator& coordinator, const TxnAttempt& attempt, LockRequester requester,
                 port::Closure done);

}  // namespace ostraka::txn
