#include "routing/txn/commit/two_phase_commit.h"

#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "codec/types/collection.h"
#include "routing/txn/commit/committed_results.h"
#include "routing/txn/commit/round.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

namespace ostraka::txn {
namespace {

// The meta shard has no locks, so it is the primary shard whenever it takes part.
codec::QualifiedKey primary_key_of(const std::vector<codec::Operation>& operations) {
  OSTRAKA_ASSERT(!operations.empty(), "a transaction has an operation");
  const auto rank = [](const codec::Operation& operation) {
    return std::tuple(codec::has_no_key(operation.code), model::is_partitioned(operation.keyspace),
                      operation.keyspace, operation.key);
  };
  const codec::Operation& first = *std::ranges::min_element(operations, {}, rank);
  return {.keyspace = first.keyspace,
          .key = model::is_partitioned(first.keyspace) ? std::string(first.key) : std::string()};
}

class TwoPhaseCommit : public std::enable_shared_from_this<TwoPhaseCommit> {
 public:
  TwoPhaseCommit(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                 std::vector<codec::Operation> operations, OnCommitted done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        operations_(std::move(operations)),
        done_(std::move(done)),
        name_(attempt_->shard_lock_meta.has_value()
                  ? *attempt_->shard_lock_meta
                  : codec::TxnMeta{.id = attempt_->id,
                                   .primary_key = primary_key_of(operations_),
                                   .expiry_ms = coordinator.commit_deadline_ms()}),
        encoded_txn_meta_(codec::encode_txn_meta(name_)),
        answers_(operations_.size()),
        left_(operations_.size()),
        timestamps_(attempt_->shard_lock_timestamps) {
    std::iota(left_.begin(), left_.end(), 0);
  }

  // Prepares the operations outside the primary shard. A split can make another pass necessary.
  void proceed() {
    if (const auto reason = coordinator_.async_calls.abort_reason(attempt_->deadline)) {
      abort(std::unexpected(*reason));
      return;
    }
    if (attempt_->is_abandoned) {
      abort(base::fail(base::ErrorCode::cancelled));
      return;
    }
    std::vector<codec::Operation> operations;
    operations.reserve(1 + left_.size());
    operations.push_back(commit_step().encode());
    for (const std::size_t i : left_) {
      operations.push_back(operations_[i]);
    }
    const auto shards = shards_of(coordinator_.context, operations);
    if (!shards.has_value()) {
      base::is_retryable(shards.error().code) ? pause() : abort(std::unexpected(shards.error()));
      return;
    }
    std::vector<std::size_t> here;
    std::vector<std::size_t> elsewhere;
    for (std::size_t i = 0; i < left_.size(); ++i) {
      ((*shards)[i + 1] == shards->front() ? here : elsewhere).push_back(left_[i]);
    }
    left_ = std::move(here);
    elsewhere.empty() ? commit(shards->front()) : prepare(std::move(elsewhere));
  }

 private:
  [[nodiscard]] codec::CommitStep commit_step() const {
    return {.keyspace = name_.primary_key.keyspace,
            .primary_key = name_.primary_key.key,
            .name = encoded_txn_meta_,
            .results_were_seen = attempt_->has_returned_results};
  }

  // The keys to resolve. Write intents in a locked shard are resolved with the shard lock.
  [[nodiscard]] const std::set<codec::QualifiedKey>& participants() const {
    return name_.locks_shards ? attempt_->shard_locks : prepared_;
  }

  void prepare(std::vector<std::size_t> part) {
    const codec::PrepareStep step{
        .keyspace = operations_[part.front()].keyspace,
        .name = encoded_txn_meta_,
        .extra_lease_ms = attempt_->extra_lease_ms + lease_for_size_ms(operations_),
        .results_were_seen = attempt_->has_returned_results};
    RoundRequest request{.first = step.encode(), .deadline = attempt_->deadline};
    request.operations.reserve(part.size());
    for (const std::size_t i : part) {
      const codec::Operation& operation = request.operations.emplace_back(operations_[i]);
      if (!codec::has_no_key(operation.code)) {
        prepared_.insert({.keyspace = operation.keyspace, .key = std::string(operation.key)});
      }
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this(), asked = std::move(part)](RoundOutcome outcome) {
                self->on_prepared(asked, std::move(outcome));
              });
  }

  void on_prepared(const std::vector<std::size_t>& part, RoundOutcome outcome) {
    if (outcome.error.has_value()) {
      abort(std::unexpected(not_committed(*outcome.error)));
    } else if (outcome.refusal.has_value()) {
      on_refused(*outcome.refusal);
    } else {
      for (std::size_t i = 0; i < part.size(); ++i) {
        answers_[part[i]] = std::move(outcome.answers[i]);
      }
      timestamps_.add(outcome.timestamps);
      proceed();
    }
  }

  void commit(model::ShardId shard) {
    // A commit record without all write intents in place would make the transaction partial.
    const auto unprepared = std::ranges::count_if(answers_, &std::string::empty);
    OSTRAKA_ASSERT(!has_ended_ && std::cmp_equal(unprepared, left_.size()),
                   "operations that the commit does not carry are prepared");
    std::string keys;
    for (const codec::QualifiedKey& key : participants()) {
      codec::append_qualified_key(keys, key.keyspace, key.key);
    }
    codec::CommitStep step = commit_step();
    step.prepared_keys = keys;
    timestamps_.put_into(step);
    codec::CommandBuilder command;
    command.add(step.encode());
    for (const std::size_t i : left_) {
      command.add(operations_[i]);
    }
    coordinator_.async_calls.ask(
        {.shard = shard,
         .command = base::Buffer::take(command.take()),
         .deadline = attempt_->deadline},
        [self = shared_from_this()](const router::Answer& answer) { self->on_decided(answer); });
  }

  void on_decided(const router::Answer& answer) {
    if (coordinator_.async_calls.has_moved(answer)) {
      pause();
    } else if (answer.has_value()) {
      is_accepted(*answer) ? on_committed(*answer) : on_refused(*answer);
    } else if (base::certainty_of(answer.error().code) == base::Certainty::definite) {
      abort(std::unexpected(answer.error()));
    } else {
      // Only the transaction record has the outcome. Recovery in the other shards will check it.
      end_once();
      attempt_->locked.clear();
      attempt_->shard_locks.clear();
      done_(base::fail(base::ErrorCode::unknown_outcome, answer.error().context));
    }
  }

  // Resolves before replying, so the client's next write follows the resolution in each log.
  void on_committed(base::ByteView results) {
    end_once();
    const codec::Timestamp timestamp = take_commit_timestamp(results);
    for (const codec::QualifiedKey& key : prepared_) {
      attempt_->locked.erase(key);
    }
    for (std::size_t n = 0; n < left_.size() && !attempt_->locked.empty(); ++n) {
      const codec::Operation& operation = operations_[left_[n]];
      if (!codec::has_no_key(operation.code)) {
        attempt_->locked.erase({.keyspace = operation.keyspace, .key = std::string(operation.key)});
      }
    }
    if (!participants().empty()) {
      ++coordinator_.context.counters.transactions;
      coordinator_.finish(name_, {participants().begin(), participants().end()}, timestamp,
                          std::exchange(attempt_->on_resolved, nullptr));
    }
    attempt_->shard_locks.clear();
    coordinator_.release_locks(*attempt_);
    for (const std::size_t i : left_) {
      answers_[i] = take_committed_result(results);
    }
    CommitResult committed;
    for (const std::string& answer : answers_) {
      OSTRAKA_ASSERT(!answer.empty(), "every operation was prepared or committed");
      committed.results += answer;
    }
    done_(std::move(committed));
  }

  void on_refused(const std::string& results) {
    abort(outcome_of_rejection(coordinator_, *attempt_, results));
  }

  // No commit is in flight and none will be sent, so the abort needs no record.
  void abort(base::Result<CommitResult> outcome) {
    end_once();
    attempt_->locked.merge(prepared_);
    coordinator_.release_locks(*attempt_);
    done_(std::move(outcome));
  }

  void end_once() {
    OSTRAKA_ASSERT(!has_ended_, "a transaction has one outcome");
    has_ended_ = true;
  }

  void pause() {
    coordinator_.async_calls.after(router::AsyncCalls::backoff_after_moves(moves_++),
                                   [self = shared_from_this()] { self->proceed(); });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::vector<codec::Operation> operations_;
  OnCommitted done_;
  const codec::TxnMeta name_;
  const std::string encoded_txn_meta_;
  std::vector<std::string> answers_;        // one per operation
  std::vector<std::size_t> left_;           // operations that are not prepared
  std::set<codec::QualifiedKey> prepared_;  // keys that may have write intents
  PrepareTimestamps timestamps_;
  unsigned moves_ = 0;
  bool has_ended_ = false;
};

}  // namespace

void commit_two_phase(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                      std::vector<codec::Operation> operations, OnCommitted done) {
  std::make_shared<TwoPhaseCommit>(coordinator, std::move(attempt), std::move(operations),
                                   std::move(done))
      ->proceed();
}

std::int64_t lease_for_size_ms(const std::vector<codec::Operation>& operations) {
  constexpr std::size_t kBytesPerMs = 8 << 10;
  constexpr std::size_t kOperationBytes = 200;
  std::size_t bytes = 0;
  for (const codec::Operation& operation : operations) {
    bytes += kOperationBytes + operation.key.size() + operation.value.size();
  }
  return static_cast<std::int64_t>(bytes / kBytesPerMs);
}

base::Result<CommitResult> outcome_of_rejection(Coordinator& coordinator, TxnAttempt& attempt,
                                                const std::string& results) {
  const std::optional<codec::ResultValue> failure = codec::sole_failure(results);
  // Changes of another cluster that do not fit are a failed condition too.
  if (!failure.has_value() || codec::is_sole_failure(results, codec::Failure::refused)) {
    return CommitResult{.checks_passed = false, .results = results};
  }
  const auto is = [&failure](codec::Failure kind) {
    return failure->integer == static_cast<std::int64_t>(kind);
  };
  if (is(codec::Failure::too_late)) {
    attempt.extra_lease_ms += codec::kLockLeaseMs;  // every attempt may be this slow
    coordinator.note_log_time(base::Reader(failure->bytes).i64());
  }
  if (is(codec::Failure::too_late) || is(codec::Failure::locked)) {
    return base::fail(base::ErrorCode::conflict);
  }
  if (is(codec::Failure::clocks_differ)) {
    return base::fail(base::ErrorCode::clocks_differ, "and one of them keeps its past");
  }
  if (is(codec::Failure::too_long)) {
    return base::fail(base::ErrorCode::too_large, "the values that it makes in one shard");
  }
  if (is(codec::Failure::too_many_locks)) {
    return base::fail(base::ErrorCode::busy, "too much is staged in a shard");
  }
  return base::fail(base::ErrorCode::invalid_argument, "a shard cannot do it in a transaction");
}

base::Error not_committed(const base::Error& error) {
  if (base::certainty_of(error.code) == base::Certainty::definite) {
    return error;
  }
  // Drops the text of the step's error, which may say that the outcome is unknown.
  return {base::ErrorCode::no_quorum, "one of its shards did not answer, and nothing was done"};
}

}  // namespace ostraka::txn
