// The key locks of a pessimistic transaction, which locks each key before using it. A lock is a
// position in the key's queue (lock_acquisition.h), and is renewed while the client is active.
//
// The locks only make other transactions wait. An older transaction can overtake them (wound-wait)
// and they can expire, so the commit still validates the read set. Threads: one reactor. Owned by a
// shared_ptr.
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

class KeyLocks : public std::enable_shared_from_this<KeyLocks> {
 public:
  // `since` is the transaction's priority in the lock queues.
  KeyLocks(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt, std::int64_t since);

  [[nodiscard]] std::int64_t since() const { return since_; }
  [[nodiscard]] bool has(const codec::QualifiedKey& key) const {
    return attempt_->locked.contains(key);
  }
  // Locks keys that are not yet held. All errors are definite: invalid_argument (a key of an
  // unsharded database), too_large, conflict (not granted before the attempt's deadline), and
  // errors of the shards.
  void take(const std::set<codec::QualifiedKey>& keys,
            std::move_only_function<void(base::Status)> done);

  void on_command_begun();
  void on_command_ended();
  // Hands the locks over to the commit. Releasing them later would abort its write intents.
  void leave_to_commit() { has_ended_ = true; }
  // Does nothing after leave_to_commit().
  void release();

 private:
  void renew_later();
  void renew();

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::int64_t since_;
  base::Instant renewed_until_;
  bool is_due_ = false;       // a call of renew() is scheduled
  bool is_renewing_ = false;  // a renewal is in flight
  bool has_ended_ = false;
};

}  // namespace ostraka::txn
