#include "routing/txn/command_run.h"

#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "routing/txn/buffer/buffered_command.h"
#include "routing/txn/buffer/local_reads.h"
#include "routing/txn/buffer/txn_buffer.h"
#include "routing/txn/commit/parallel_commit.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/locks/keyspace_flush.h"
#include "routing/txn/locks/lock_acquisition.h"
#include "routing/txn/snapshot/snapshot_timestamp.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// A read takes locks, and so delays writers, only after this many conflicts.
constexpr unsigned kReadAttemptsWithoutLocks = 3;
// An attempt with locks rarely fails. If it keeps failing, it must not retry in a tight loop.
constexpr unsigned kRetriesWithoutBackoff = 4;
// About the time to resolve an intent. Beyond that, waiting in the lock queue is better.
constexpr base::Duration kIntentWaitMax = base::Duration::milliseconds(5);
// The timeout of a command.
constexpr base::Duration kReadLockTimeoutMax = base::Duration::seconds(5);
// For running all scripts of a batch. A slow script must not use up the time of the others.
constexpr base::Duration kBatchTimeMax = base::Duration::milliseconds(250);

}  // namespace

void add_named_keys(const std::vector<codec::Operation>& operations,
                    std::set<codec::QualifiedKey>& keys) {
  for (const codec::Operation& operation : operations) {
    if (operation.code == codec::OpCode::run_script) {
      for (codec::QualifiedKey& key : codec::decode_qualified_keys(operation.key2)
                                          .value_or(std::vector<codec::QualifiedKey>())) {
        keys.insert(std::move(key));
      }
    } else if (!codec::has_no_key(operation.code) && !codec::is_range_operation(operation.code)) {
      codec::visit_keys(operation, [&keys](model::KeyspaceId keyspace, base::ByteView key) {
        keys.insert({.keyspace = keyspace, .key = std::string(key)});
        return true;
      });
    }
  }
}

CommandRun::CommandRun(Coordinator& coordinator, Request request, router::OnAnswer done)
    : coordinator_(coordinator),
      command_(std::move(request.command)),
      read_only_(request.read_only),
      deadline_(request.deadline),
      began_(request.began),
      needs_commit_protocol_(request.needs_commit_protocol),
      locks_first_(request.locks_first),
      ends_at_conflict_(request.ends_at_conflict),
      locks_until_(request.locks_until),
      on_released_(std::move(request.on_released)),
      done_(std::move(done)) {}

void CommandRun::start() {
  // Routing has already parsed the whole command, so it is well-formed.
  operations_ = codec::operations_of(command_.view()).value_or(std::vector<codec::Operation>());
  coordinator_.async_calls.soon([self = shared_from_this()] { self->retry(); });
}

void CommandRun::abandon() {
  done_ = nullptr;
  if (attempt_ != nullptr) {
    attempt_->is_abandoned = true;
  }
}

void CommandRun::retry() {
  router::ShardedContext& context = coordinator_.context;
  if (!done_) {
    end(base::fail(base::ErrorCode::cancelled));
    return;
  }
  if (const auto reason = coordinator_.async_calls.abort_reason(deadline_)) {
    end(std::unexpected(*reason));
    return;
  }
  const std::int64_t extra_lease_ms = attempt_ == nullptr ? 0 : attempt_->extra_lease_ms;
  attempt_ = coordinator_.begin_attempt(deadline_);
  attempt_->extra_lease_ms = extra_lease_ms;
  const base::Result<router::CommandRoute> route =
      context.finder.find(context.map(), command_.view());
  if (!route.has_value()) {
    on_attempt_finished(std::unexpected(route.error()));
    return;
  }
  only_shard_ =
      route->several || needs_commit_protocol_ ? std::nullopt : std::optional(route->shard);
  if (!only_shard_.has_value() && !locks_first_ &&
      conflicts_ < (read_only_ ? kReadAttemptsWithoutLocks : 1)) {
    run();
  } else {
    lock_and_run();
  }
}

void CommandRun::lock_and_run() {
  port::Executor& executor = coordinator_.context.executor;
  add_named_keys(operations_, keys_);
  if (!since_.has_value()) {
    since_ = coordinator_.next_priority();
  }
  LockRequester requester{
      .since = *since_, .is_non_blocking = only_shard_.has_value(), .waits_until = locks_until_};
  if (read_only_) {
    requester.waits_until = executor.now() + read_lock_timeout_;
    read_lock_timeout_ = std::min(read_lock_timeout_ * 2, kReadLockTimeoutMax);
  }
  attempt_->deadline = std::min(deadline_, locks_until_);  // a shard may not answer at all
  lock_keys(coordinator_, attempt_, keys_, requester,
            [self = shared_from_this(), &executor](const base::Status& locked) {
              self->attempt_->deadline = self->deadline_;
              if (executor.now() >= self->locks_until_) {
                self->coordinator_.release_locks(*self->attempt_);
                self->end(base::fail(base::ErrorCode::conflict));
              } else if (locked.has_value()) {
                self->run();
              } else {
                self->on_attempt_finished(std::unexpected(not_committed(locked.error())));
              }
            });
}

void CommandRun::run() {
  if (only_shard_.has_value()) {
    run_in_one_shard(*only_shard_);
  } else if (only_flushes(operations_)) {
    coordinator_.tasks().spawn(flush_keyspaces(&coordinator_, attempt_, operations_),
                               [self = shared_from_this()](router::Answer answer) {
                                 self->on_attempt_finished(std::move(answer));
                               });
  } else if (only_chooses_snapshot_timestamp(operations_)) {
    coordinator_.tasks().spawn(choose_snapshot_timestamp(&coordinator_, attempt_, operations_),
                               [self = shared_from_this()](router::Answer answer) {
                                 self->on_attempt_finished(std::move(answer));
                               });
  } else if (!read_only_ && std::ranges::all_of(operations_, router::can_be_committed)) {
    run_distributed_commit();
  } else {
    run_buffered();
  }
}

// Sends the command unchanged: the attempt's locks block transactions but let this command pass.
void CommandRun::run_in_one_shard(model::ShardId shard) {
  coordinator_.async_calls.ask(
      {.shard = shard, .command = command_, .read_only = read_only_, .deadline = deadline_},
      [self = shared_from_this()](router::Answer answer) {
        const base::ByteView results = answer.has_value() ? base::ByteView(*answer) : "";
        if (self->coordinator_.async_calls.has_moved(answer)) {
          answer = base::fail(base::ErrorCode::stale_epoch);
        } else if (auto refusal = codec::read_lock_conflict(results)) {
          // A script may not have declared this key.
          self->keys_.insert({.keyspace = self->operations_.front().keyspace, .key = refusal->key});
          answer = base::fail(base::ErrorCode::conflict);
        } else if (codec::is_sole_failure(results, codec::Failure::several_shards)) {
          self->needs_commit_protocol_ = true;
          answer = base::fail(base::ErrorCode::conflict);
        }
        self->on_attempt_finished(std::move(answer));
      });
}

// No operation depends on the value of another key, so the shards execute them unchanged.
void CommandRun::run_distributed_commit() {
  auto done = [self = shared_from_this()](base::Result<CommitResult> outcome) {
    if (outcome.has_value()) {
      self->on_committed();
    }
    self->on_attempt_finished(outcome.has_value() ? router::Answer(std::move(outcome->results))
                                                  : std::unexpected(outcome.error()));
  };
  report_release(/*has_written=*/true);
  if (conflicts_ > 0) {
    commit_two_phase(coordinator_, attempt_, operations_, std::move(done));
  } else if (locks_first_ || on_released_) {
    // The batcher would commit under another attempt, which these locks would refuse, and which
    // would not report its release.
    commit_parallel_or_two_phase(coordinator_, attempt_, operations_, std::move(done));
  } else {
    coordinator_.batcher.commit(attempt_, command_.view(), operations_, std::move(done));
  }
}

void CommandRun::run_buffered() {
  const bool has_script =
      std::ranges::count(operations_, codec::OpCode::run_script, &codec::Operation::code) > 0;
  const bool is_batch = has_script && operations_.size() > 1;
  const auto local_reads =
      has_script || on_released_ ? std::make_shared<LocalReads>(coordinator_) : nullptr;
  const auto txn_buffer = std::make_shared<TxnBuffer>(
      coordinator_, attempt_,
      TxnBuffer::TxnOptions{.wait_timeout = kIntentWaitMax,
                            .local_reads = local_reads,
                            .may_lock_shards = !is_batch,
                            .may_commit_in_parallel = local_reads != nullptr && conflicts_ == 0,
                            .is_batch = is_batch,
                            .began = began_});
  if (is_batch) {
    attempt_->deadline = std::min(deadline_, coordinator_.context.executor.now() + kBatchTimeMax);
  }
  auto execute = [self = shared_from_this(), txn_buffer] {
    execute_in_buffer(txn_buffer, self->command_, [self, txn_buffer](router::Answer answer) {
      self->on_executed(txn_buffer, std::move(answer));
    });  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the callback owns its closure
  };
  if (local_reads == nullptr) {
    execute();
    return;
  }
  std::set<codec::QualifiedKey> keys = keys_;
  add_named_keys(operations_, keys);
  local_reads->fetch_versions(keys, attempt_->deadline, std::move(execute));
}

// Calls commit() after a failure too: it writes nothing and returns the buffer's error.
void CommandRun::on_executed(const std::shared_ptr<TxnBuffer>& txn_buffer, router::Answer answer) {
  const bool is_late =
      coordinator_.context.executor.now() >= std::exchange(attempt_->deadline, deadline_);
  if (!answer.has_value() && is_late && txn_buffer->txn_options().is_batch) {
    on_attempt_finished(base::fail(base::ErrorCode::too_large, "the time for a batch of scripts"));
    return;
  }
  if (answer.has_value() && codec::is_sole_failure(*answer, codec::Failure::script_ended)) {
    // The script wrote nothing, so its reads need no validation.
    on_attempt_finished(std::move(answer));
    return;
  }
  report_release(txn_buffer->has_written());
  txn_buffer->commit([self = shared_from_this(), txn_buffer,
                      results = std::move(answer)](const base::Status& status) mutable {
    if (!status.has_value()) {
      txn_buffer->add_keys_to(self->keys_);
      results = std::unexpected(status.error());
    } else {
      self->on_committed();
    }
    self->on_attempt_finished(std::move(results));
  });
}

// If the attempt commits, on_released_ runs when its write intents are resolved.
void CommandRun::report_release(bool has_written) {
  if (on_released_) {
    const Summary summary{.has_written = has_written, .had_conflict = conflicts_ > 0};
    attempt_->on_resolved = [on_released = on_released_, summary] { on_released(summary); };
  }
}

void CommandRun::on_committed() {
  if (port::Closure on_resolved = std::exchange(attempt_->on_resolved, nullptr)) {
    coordinator_.async_calls.soon(std::move(on_resolved));  // it had no write intents
  }
  on_released_ = nullptr;
}

void CommandRun::on_attempt_finished(router::Answer answer) {
  coordinator_.release_locks(*attempt_);
  const auto is = [&answer](base::ErrorCode code) {
    return !answer.has_value() && answer.error().code == code;
  };
  auto again = [self = shared_from_this()] { self->retry(); };
  if (is(base::ErrorCode::stale_epoch)) {
    coordinator_.async_calls.after(router::AsyncCalls::backoff_after_moves(moves_++),
                                   std::move(again));
  } else if (!is(base::ErrorCode::conflict)) {
    end(std::move(answer));
  } else {
    ++coordinator_.context.counters.conflicts;
    if (ends_at_conflict_) {
      end(std::move(answer));
    } else if (++conflicts_ <= kRetriesWithoutBackoff) {
      coordinator_.async_calls.soon(std::move(again));
    } else {
      coordinator_.async_calls.after(
          router::AsyncCalls::backoff_after_moves(conflicts_ - kRetriesWithoutBackoff - 1),
          std::move(again));
    }
  }
}

void CommandRun::end(router::Answer answer) {
  if (router::OnAnswer done = std::exchange(done_, nullptr)) {
    done(std::move(answer));
  }
  if (const OnReleased on_released = std::exchange(on_released_, nullptr)) {
    on_released({.has_written = true, .had_conflict = conflicts_ > 0});
  }
}

}  // namespace ostraka::txn
