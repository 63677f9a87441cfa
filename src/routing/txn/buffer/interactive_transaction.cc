#include "routing/txn/buffer/interactive_transaction.h"

#include "routing/txn/buffer/buffered_command.h"
#include "routing/txn/buffer/txn_buffer.h"
#include "routing/txn/locks/key_locks.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

namespace ostraka::txn {
namespace {

// Outlasts the write intents of a failed coordinator. Giving up earlier would only force a retry.
constexpr base::Duration kInteractiveWaitMax =
    base::Duration::milliseconds(2 * codec::kLockLeaseMs);

class InteractiveTransaction final : public router::Transaction {
 public:
  InteractiveTransaction(Coordinator& coordinator, std::shared_ptr<Snapshot> snapshot)
      : txn_buffer_(std::make_shared<TxnBuffer>(
            coordinator, coordinator.begin_attempt({}),
            TxnBuffer::TxnOptions{.wait_timeout = kInteractiveWaitMax,
                                  .snapshot = std::move(snapshot),
                                  .began = coordinator.context.executor.now()})) {}
  InteractiveTransaction(Coordinator& coordinator, const std::shared_ptr<TxnAttempt>& attempt,
                         std::int64_t since, std::shared_ptr<router::TxnPriority> txn_priority)
      : txn_priority_(std::move(txn_priority)),
        locks_(std::make_shared<KeyLocks>(coordinator, attempt, since)),
        txn_buffer_(std::make_shared<TxnBuffer>(
            coordinator, attempt,
            TxnBuffer::TxnOptions{.wait_timeout = kInteractiveWaitMax,
                                  .locks = locks_,
                                  .began = coordinator.context.executor.now()})) {}
  InteractiveTransaction(const InteractiveTransaction&) = delete;
  InteractiveTransaction& operator=(const InteractiveTransaction&) = delete;
  ~InteractiveTransaction() override {
    *alive_ = nullptr;
    txn_buffer_->attempt().is_abandoned = true;
    if (locks_ != nullptr) {
      locks_->release();
    }
    for (const Queued& queued : std::exchange(queue_, {})) {
      queued.call->complete(base::fail(base::ErrorCode::cancelled));
    }
  }

  void submit(router::Call& call) override { add({.call = &call, .commits = false}); }
  void commit(router::Call& call) override { add({.call = &call, .commits = true}); }
  [[nodiscard]] std::size_t in_flight() const override { return queue_.size(); }

 private:
  struct Queued {
    router::Call* call;
    bool commits;
  };

  void add(Queued queued) {
    if (txn_buffer_->coordinator().context.stopped()) {
      queued.call->complete(base::fail(base::ErrorCode::shutting_down));
      return;
    }
    queue_.push_back(queued);
    if (queue_.size() == 1) {
      start_first();
    }
  }

  void start_first() {
    const Queued& first = queue_.front();
    txn_buffer_->attempt().deadline = first.call->deadline;
    if (locks_ != nullptr) {
      locks_->on_command_begun();
      if (first.commits) {
        locks_->leave_to_commit();
      }
    }
    if (!first.commits) {
      execute_in_buffer(txn_buffer_, first.call->command,
                        [alive = alive_](const router::Answer& answer) {
                          if (*alive != nullptr) {
                            (*alive)->end_first(router::view_of(answer));
                          }
                        });
      return;
    }
    txn_buffer_->commit([alive = alive_](const base::Status& status) {
      if (*alive != nullptr) {
        (*alive)->end_first(status.has_value() ? base::Result<base::ByteView>()
                                               : std::unexpected(status.error()));
      }
    });
  }

  // Completes the call last, because its callback may destroy this transaction.
  void end_first(const base::Result<base::ByteView>& results) {
    const Queued ended = queue_.front();
    queue_.pop_front();
    const bool has_lost = !results.has_value() && results.error().code == base::ErrorCode::conflict;
    if (ended.commits && has_lost) {
      ++txn_buffer_->coordinator().context.counters.conflicts;
    }
    if (locks_ != nullptr) {
      locks_->on_command_ended();
      txn_priority_->since = has_lost ? std::optional(locks_->since()) : std::nullopt;
    }
    if (!queue_.empty()) {
      start_first();
    }
    ended.call->complete(results);
  }

  const std::shared_ptr<router::TxnPriority> txn_priority_;  // null exactly if locks_ is null
  const std::shared_ptr<KeyLocks> locks_;
  const std::shared_ptr<TxnBuffer> txn_buffer_;
  std::deque<Queued> queue_;  // the first call is in flight
  // The write buffer's callbacks can outlive this object, and check this pointer.
  const std::shared_ptr<InteractiveTransaction*> alive_ =
      std::make_shared<InteractiveTransaction*>(this);
};

}  // namespace

std::unique_ptr<router::Transaction> begin_interactive_transaction(
    Coordinator& coordinator, std::shared_ptr<Snapshot> snapshot) {
  return std::make_unique<InteractiveTransaction>(coordinator, std::move(snapshot));
}

std::unique_ptr<router::Transaction> begin_pessimistic_transaction(
    Coordinator& coordinator, std::shared_ptr<router::TxnPriority> txn_priority) {
  const std::int64_t since = txn_priority->since.value_or(coordinator.next_priority());
  return std::make_unique<InteractiveTransaction>(coordinator, coordinator.begin_attempt({}), since,
                                                  std::move(txn_priority));
}

}  // namespace ostraka::txn
