// The locks of a transaction that takes each key before it uses it: places in the keys' queues
// (claiming.h), which are renewed while its client is heard of.
//
// They only make others wait. An older transaction goes in front of them and they may lapse, so the
// commit checks all that was read, as that of any other. Threads: one reactor. Lives in a
// shared_ptr.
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

class KeyLocks : public std::enable_shared_from_this<KeyLocks> {
 public:
  // `since`: its rank in the queues.
  KeyLocks(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt, std::int64_t since);

  [[nodiscard]] std::int64_t since() const { return since_; }
  [[nodiscard]] bool has(const codec::QualifiedKey& key) const {
    return attempt_->locked.contains(key);
  }
  // Of keys that it does not have. Errors, all definite: invalid_argument (a key of a database that
  // is whole), too_large, conflict (not before the attempt's deadline), those of shards.
  void take(const std::set<codec::QualifiedKey>& keys,
            std::move_only_function<void(base::Status)> done);

  void on_command_begun();
  void on_command_ended();
  // From here on the commit sees to them: a release would abort what that has staged.
  void leave_to_commit() { has_ended_ = true; }
  // Unless they were left to the commit.
  void release();

 private:
  void renew_later();
  void renew();

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::int64_t since_;
  base::Instant renewed_until_;
  bool is_due_ = false;       // renew() will be called
  bool is_renewing_ = false;  // the shards have not answered the last one
  bool has_ended_ = false;
};

}  // namespace ostraka::txn
