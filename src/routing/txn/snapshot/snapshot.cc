#include "routing/txn/snapshot/snapshot.h"

#include "codec/command/fence_error.h"
#include "codec/command/result_value.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/two_phase_commit.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// Script sources, cursors and scratch computations are not client data and have no old versions.
bool has_no_history(const codec::Operation& operation) {
  return codec::has_no_key(operation.code) || operation.keyspace >= model::kPartitionedEnd;
}

}  // namespace

Snapshot::Snapshot(Coordinator& coordinator, std::optional<base::WallTime> at,
                   base::Duration time_max)
    : coordinator_(coordinator),
      has_client_timestamp_(at.has_value()),
      time_max_ms_(time_max.as_milliseconds()),
      timestamp_(at.has_value() ? codec::last_timestamp_of(at->as_milliseconds()) : 0),
      log_time_ms_(at.has_value() ? at->as_milliseconds() : 0),
      is_chosen_(at.has_value()) {}

void Snapshot::read(RoundRequest request, OnOutcome done) {
  if (std::ranges::all_of(request.operations, has_no_history)) {
    run_round(coordinator_, std::move(request), std::move(done));
    return;
  }
  request_ = std::move(request);
  done_ = std::move(done);
  closings_ = 0;
  std::vector<codec::Operation> requests;
  for (const codec::Operation& operation : request_.operations) {
    const model::KeyspaceId keyspace = operation.keyspace;
    if (!has_client_timestamp_ && !has_no_history(operation) &&
        visited_.insert(model::is_partitioned(keyspace) ? keyspace : model::KeyspaceId()).second) {
      requests.push_back({.code = codec::OpCode::mvcc_status, .keyspace = keyspace});
    }
  }
  requests.empty() ? send() : visit(std::move(requests));
}

void Snapshot::visit(std::vector<codec::Operation> requests) {
  auto then = [self = shared_from_this(), requests](const base::Result<MvccStatuses>& statuses) {
    statuses.has_value() ? self->on_visited(requests, *statuses) : self->fail(statuses.error());
  };
  broadcast_to_shards(coordinator_, std::move(requests), request_.deadline, std::move(then));
}

// Requests twice the needed retention, so that most later snapshots need no log entry for it.
void Snapshot::on_visited(const std::vector<codec::Operation>& requests,
                          const MvccStatuses& statuses) {
  std::vector<codec::Operation> holds;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    bool is_kept = true;
    for (const codec::MvccStatus& status : statuses[i]) {
      timestamp_ = is_chosen_ ? timestamp_ : std::max(timestamp_, status.now);
      is_kept = is_kept && std::max(status.held_ms, status.retention_ms) >= time_max_ms_;
    }
    if (!is_kept && requests[i].code == codec::OpCode::mvcc_status) {
      const codec::RetainVersionsStep step{.keyspace = requests[i].keyspace,
                                           .duration_ms = 2 * time_max_ms_,
                                           .retain_from = timestamp_};
      holds.push_back(step.encode());
    }
  }
  if (!holds.empty()) {
    visit(std::move(holds));
    return;
  }
  // Also uses the node's clock: idle shards may have old timestamps, and keyspaces that are read
  // later would then be equally stale.
  if (!std::exchange(is_chosen_, true)) {
    log_time_ms_ = coordinator_.log_time_ms();
    timestamp_ = std::max(timestamp_, log_time_ms_ * codec::kTimestampsPerMs);
    // Read-your-writes: the client's last commit timestamp may come from another keyspace.
    const codec::Timestamp committed = coordinator_.last_timestamp();
    timestamp_ = committed - timestamp_ <= codec::kTimestampSkewMax / 2
                     ? std::max(timestamp_, committed)
                     : timestamp_;
  }
  send();
}

void Snapshot::send() {
  RoundRequest request = request_;
  const codec::AsOfStep step{.keyspace = request.operations.front().keyspace,
                             .timestamp = timestamp_,
                             .log_time_ms = log_time_ms_};
  request.first = step.encode();
  run_round(coordinator_, std::move(request), [self = shared_from_this()](RoundOutcome outcome) {
    self->on_answered(std::move(outcome));
  });
}

void Snapshot::on_answered(RoundOutcome outcome) {
  const base::ByteView refusal = outcome.refusal.has_value() ? *outcome.refusal : base::ByteView();
  if (outcome.error.has_value() || !outcome.refusal.has_value() ||
      codec::is_sole_failure(refusal, codec::Failure::locked)) {
    end(std::move(outcome));
  } else if (codec::is_sole_failure(refusal, codec::Failure::not_closed)) {
    close(outcome.refusing);
  } else if (codec::is_sole_failure(refusal, codec::Failure::past_is_gone) &&
             !has_client_timestamp_) {
    fail({base::ErrorCode::conflict, "a database has kept its past only since this one began"});
  } else if (const auto fenced = codec::fence_error_of(refusal)) {
    fail({*fenced, {}});
  } else {
    fail(codec::mvcc_error_of(refusal).value_or(
        base::Error{base::ErrorCode::invalid_argument, "a shard cannot do it in a snapshot"}));
  }
}

// Closes the timestamp through the shards' logs, so no present or future leader writes at it.
void Snapshot::close(const std::vector<model::ShardId>& shards) {
  if (const auto reason = coordinator_.async_calls.abort_reason(request_.deadline)) {
    fail(*reason);
    return;
  }
  const auto positions = std::make_shared<std::vector<codec::QualifiedKey>>();
  for (const model::ShardId id : shards) {
    if (id == model::kMetaShard) {
      positions->push_back({.keyspace = model::KeyspaceId(1), .key = {}});
    } else if (const model::ShardRecord* const shard = coordinator_.context.map().shard(id)) {
      positions->push_back({.keyspace = shard->bounds.keyspace, .key = shard->bounds.lower});
    }
  }
  RoundRequest request{.deadline = request_.deadline};
  for (const codec::QualifiedKey& position : *positions) {
    const codec::RetainVersionsStep step{
        .keyspace = position.keyspace, .position = position.key, .close_timestamp = timestamp_};
    request.operations.push_back(step.encode());
  }
  run_round(coordinator_, std::move(request),
            [self = shared_from_this(), positions](RoundOutcome outcome) {
              for (const std::string& answer : outcome.answers) {
                outcome.error =
                    outcome.error.has_value() ? outcome.error : codec::mvcc_error_of(answer);
              }
              if (outcome.error.has_value()) {
                self->fail(not_committed(*outcome.error));
              } else if (self->closings_++ == 0) {
                self->send();
              } else {  // the shard map is stale
                self->coordinator_.async_calls.after(
                    router::AsyncCalls::backoff_after_moves(self->closings_ - 2),
                    [self] { self->send(); });
              }
            });
}

void Snapshot::end(RoundOutcome outcome) {
  OnOutcome done = std::exchange(done_, nullptr);
  done(std::move(outcome));
}

void Snapshot::fail(const base::Error& error) {
  RoundOutcome outcome;
  outcome.error = error;
  end(std::move(outcome));
}

}  // namespace ostraka::txn
