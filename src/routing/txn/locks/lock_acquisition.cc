#include "routing/txn/locks/lock_acquisition.h"

#include "codec/command/fence_error.h"
#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/round.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// The request points into `keys` and `id`.
RoundRequest request_for(const std::vector<codec::QualifiedKey>& keys, base::ByteView id,
                         LockRequester requester, base::Instant deadline) {
  RoundRequest request{.deadline = deadline};
  for (const codec::QualifiedKey& key : keys) {
    const codec::LockStep step{.keyspace = key.keyspace,
                               .key = key.key,
                               .id = id,
                               .rank = requester.since,
                               .is_non_blocking = requester.is_non_blocking};
    request.operations.emplace_back(step.encode()).flags |=
        requester.is_held_by_client ? codec::kLockHeldByClient : 0;
  }
  return request;
}

class LockAcquisition : public std::enable_shared_from_this<LockAcquisition> {
 public:
  LockAcquisition(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                  std::vector<codec::QualifiedKey> keys, LockRequester requester,
                  std::move_only_function<void(base::Status)> done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        keys_(std::move(keys)),
        requester_(requester),
        done_(std::move(done)) {}

  void ask() {
    run_round(coordinator_, request_for(keys_, attempt_->id, requester_, attempt_->deadline),
              [self = shared_from_this()](const RoundOutcome& outcome) { self->take(outcome); });
  }

 private:
  void take(const RoundOutcome& outcome) {
    if (outcome.error.has_value()) {
      done_(std::unexpected(*outcome.error));
      return;
    }
    waits_for_.clear();
    for (std::size_t i = 0; i < keys_.size(); ++i) {
      codec::ResultValue turn;
      if (!codec::ResultReader(outcome.answers[i]).take(turn) ||
          turn.kind != codec::ValueKind::integer) {
        done_(base::fail(base::ErrorCode::busy, "too many wait for the keys of a shard"));
        return;
      }
      if (turn.integer == 0) {
        waits_for_.push_back(i);
      }
    }
    renew_at_ =
        std::min(coordinator_.context.executor.now() + kLockRenewalInterval, attempt_->deadline);
    proceed();
  }

  void proceed() {
    const base::Instant now = coordinator_.context.executor.now();
    if (attempt_->is_abandoned) {
      done_(base::fail(base::ErrorCode::cancelled));
    } else if (waits_for_.empty() || now >= requester_.waits_until) {
      done_({});
    } else if (const auto reason = coordinator_.async_calls.abort_reason(attempt_->deadline)) {
      done_(std::unexpected(*reason));
    } else if (now >= renew_at_) {
      ask();
    } else {
      coordinator_.async_calls.wait_for_lock(
          keys_[waits_for_.back()], attempt_->id, std::min(renew_at_, requester_.waits_until) - now,
          [self = shared_from_this()](bool is_lock_granted) {
            is_lock_granted ? self->on_granted() : self->proceed();
          });
    }
  }

  // One transaction often holds all the keys. Waiting for each would take a round trip per key.
  void on_granted() {
    waits_for_.pop_back();
    if (waits_for_.size() < 2) {
      proceed();
      return;
    }
    RoundRequest request{.read_only = true,
                         .deadline = std::min(renew_at_, requester_.waits_until)};
    for (const std::size_t i : waits_for_) {
      request.operations.push_back({.code = codec::OpCode::is_lock_granted,
                                    .keyspace = keys_[i].keyspace,
                                    .key = keys_[i].key,
                                    .value = attempt_->id});
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this()](const RoundOutcome& outcome) {
                auto answer = outcome.answers.begin();
                for (const std::size_t i : std::exchange(self->waits_for_, {})) {
                  if (integer_in(*answer++) != 1) {
                    self->waits_for_.push_back(i);
                  }
                }
                self->proceed();
              });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::vector<codec::QualifiedKey> keys_;
  const LockRequester requester_;
  std::move_only_function<void(base::Status)> done_;
  std::vector<std::size_t> waits_for_;  // indexes into keys_
  base::Instant renew_at_;
};

}  // namespace

void lock_keys(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
               const std::set<codec::QualifiedKey>& keys, LockRequester requester,
               std::move_only_function<void(base::Status)> done) {
  std::vector<codec::QualifiedKey> sharded_keys;
  std::ranges::copy_if(keys, std::back_inserter(sharded_keys), [](const codec::QualifiedKey& key) {
    return model::is_partitioned(key.keyspace);
  });
  attempt->locked.insert(sharded_keys.begin(), sharded_keys.end());
  std::make_shared<LockAcquisition>(coordinator, std::move(attempt), std::move(sharded_keys),
                                    requester, std::move(done))
      ->ask();
}

void renew_locks(Coordinator& coordinator, const TxnAttempt& attempt, LockRequester requester,
                 port::Closure done) {
  struct Kept {
    std::string id;
    std::vector<codec::QualifiedKey> keys;
  };
  auto kept = std::make_unique<Kept>(
      Kept{.id = attempt.id, .keys = {attempt.locked.begin(), attempt.locked.end()}});
  // A short deadline: a later renewal would be useless, and could arrive after the release.
  RoundRequest request = request_for(kept->keys, kept->id, requester,
                                     coordinator.context.executor.now() + kLockRenewalInterval);
  run_round(
      coordinator, std::move(request),
      [held = std::move(kept), then = std::move(done)](const RoundOutcome&) mutable { then(); });
}

}  // namespace ostraka::txn
