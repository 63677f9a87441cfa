#include "routing/txn/locks/key_locks.h"

#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/locks/lock_acquisition.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// Every renewal writes each lock to its shard's log again.
constexpr std::size_t kLocksMax = 10'000;
// This time plus the lease is below the command timeout, so a hung client fails no other command.
constexpr base::Duration kIdleLockTimeMax = base::Duration::seconds(3);

}  // namespace

KeyLocks::KeyLocks(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                   std::int64_t since)
    : coordinator_(coordinator), attempt_(std::move(attempt)), since_(since) {}

void KeyLocks::take(const std::set<codec::QualifiedKey>& keys,
                    std::move_only_function<void(base::Status)> done) {
  base::Status refusal;
  if (has_ended_) {  // a script can keep running after its client has left
    refusal = base::fail(base::ErrorCode::cancelled);
  } else if (!std::ranges::all_of(keys, model::is_partitioned, &codec::QualifiedKey::keyspace)) {
    refusal = base::fail(base::ErrorCode::invalid_argument,
                         "LOCKING needs a database in shards: see 'ostraka keyspace alter --help'");
  } else if (attempt_->locked.size() + keys.size() > kLocksMax) {
    refusal = base::fail(base::ErrorCode::too_large,
                         "a transaction locks " + std::to_string(kLocksMax) + " keys at most");
  }
  if (!refusal.has_value()) {
    coordinator_.async_calls.soon([refusal, then = std::move(done)]() mutable { then(refusal); });
    return;
  }
  lock_keys(coordinator_, attempt_, keys, {.since = since_, .is_held_by_client = true},
            [then = std::move(done)](const base::Status& status) mutable {
              then(status.has_value() ? status : std::unexpected(not_committed(status.error())));
            });
  renew_later();
}

void KeyLocks::on_command_begun() {
  renewed_until_ = base::Instant::never();
  if (!is_due_) {
    renew();  // renewal had stopped while the client was idle
  }
}

void KeyLocks::on_command_ended() {
  renewed_until_ = coordinator_.context.executor.now() + kIdleLockTimeMax;
}

// Deferred, because the caller may be shutting down the node.
void KeyLocks::release() {
  if (!std::exchange(has_ended_, true) && !attempt_->locked.empty()) {
    coordinator_.async_calls.soon(
        [self = shared_from_this()] { self->coordinator_.release_locks(*self->attempt_); });
  }
}

void KeyLocks::renew_later() {
  if (!std::exchange(is_due_, true)) {
    coordinator_.async_calls.after(kLockRenewalInterval, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) {
        self->is_due_ = false;
        self->renew();
      }
    });
  }
}

void KeyLocks::renew() {
  router::ShardedContext& context = coordinator_.context;
  if (has_ended_ || attempt_->locked.empty() || context.stopped() ||
      context.executor.now() >= renewed_until_) {
    return;
  }
  if (!std::exchange(is_renewing_, true)) {
    renew_locks(coordinator_, *attempt_, {.since = since_, .is_held_by_client = true},
                [self = shared_from_this()] { self->is_renewing_ = false; });
  }
  renew_later();
}

}  // namespace ostraka::txn
