#include "routing/txn/snapshot/snapshot.h"

#include "base/assert.h"
#include "codec/command/fence_error.h"
#include "codec/command/result_value.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/snapshot/shard_broadcast.h"
#include "routing/txn/waits.h"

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
  coordinator_.tasks().spawn(read_at_timestamp(std::move(request)),
                             [then = std::move(done)](base::Result<RoundOutcome> result) mutable {
                               RoundOutcome outcome;
                               if (result.has_value()) {
                                 outcome = *std::move(result);
                               } else {
                                 outcome.error = result.error();
                               }
                               then(std::move(outcome));
                             });
}

port::Task<base::Result<RoundOutcome>> Snapshot::read_at_timestamp(RoundRequest request) {
  std::vector<codec::Operation> status_requests;
  for (const codec::Operation& operation : request.operations) {
    const model::KeyspaceId keyspace = operation.keyspace;
    if (!has_client_timestamp_ && !has_no_history(operation) &&
        visited_.insert(model::is_partitioned(keyspace) ? keyspace : model::KeyspaceId()).second) {
      status_requests.push_back({.code = codec::OpCode::mvcc_status, .keyspace = keyspace});
    }
  }
  if (!status_requests.empty()) {
    OSTRAKA_CO_TRY(co_await retain_versions(std::move(status_requests), request.deadline));
    choose_timestamp();
  }

  const codec::AsOfStep as_of{.keyspace = request.operations.front().keyspace,
                              .timestamp = timestamp_,
                              .log_time_ms = log_time_ms_};
  request.first = as_of.encode();
  for (unsigned closings = 0;; ++closings) {
    RoundOutcome outcome = co_await run_round(coordinator_, request);
    OSTRAKA_ASSERT(timestamp_ == as_of.timestamp, "the timestamp does not change during a read");
    if (outcome.error.has_value() || !outcome.refusal.has_value() ||
        codec::is_sole_failure(*outcome.refusal, codec::Failure::locked)) {
      co_return outcome;
    }
    if (!codec::is_sole_failure(*outcome.refusal, codec::Failure::not_closed)) {
      co_return std::unexpected(error_of(*outcome.refusal));
    }
    outcome.answers.clear();  // they may be large, and are read again
    OSTRAKA_CO_TRY(co_await close(std::move(outcome.refusing), request.deadline));
    if (closings > 0) {  // the shard map is stale
      co_await back_off(coordinator_, closings - 1);
    }
  }
}

// Reads the shards' status, and extends their retention where it is too short. Requests twice the
// needed retention, so that most later snapshots need no log entry for it.
port::Task<base::Status> Snapshot::retain_versions(std::vector<codec::Operation> requests,
                                                   base::Instant deadline) {
  while (!requests.empty()) {
    OSTRAKA_CO_ASSIGN(const MvccStatuses statuses,
                      co_await broadcast_to_shards(&coordinator_, requests, deadline));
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
    requests = std::move(holds);
  }
  co_return {};
}

// Also uses the node's clock: idle shards may have old timestamps, and keyspaces that are read
// later would then be equally stale.
void Snapshot::choose_timestamp() {
  if (std::exchange(is_chosen_, true)) {
    return;
  }
  log_time_ms_ = coordinator_.log_time_ms();
  timestamp_ = std::max(timestamp_, log_time_ms_ * codec::kTimestampsPerMs);
  // Read-your-writes: the client's last commit timestamp may come from another keyspace.
  const codec::Timestamp committed = coordinator_.last_timestamp();
  timestamp_ = committed - timestamp_ <= codec::kTimestampSkewMax / 2
                   ? std::max(timestamp_, committed)
                   : timestamp_;
}

// Closes the timestamp through the shards' logs, so no present or future leader writes at it.
port::Task<base::Status> Snapshot::close(std::vector<model::ShardId> shards,
                                         base::Instant deadline) {
  if (const auto reason = coordinator_.async_calls.abort_reason(deadline)) {
    co_return std::unexpected(*reason);
  }
  std::vector<codec::QualifiedKey> positions;
  for (const model::ShardId id : shards) {
    if (id == model::kMetaShard) {
      positions.push_back({.keyspace = model::KeyspaceId(1), .key = {}});
    } else if (const model::ShardRecord* const shard = coordinator_.context.map().shard(id)) {
      positions.push_back({.keyspace = shard->bounds.keyspace, .key = shard->bounds.lower});
    }
  }
  RoundRequest request{.deadline = deadline};
  for (const codec::QualifiedKey& position : positions) {
    const codec::RetainVersionsStep step{
        .keyspace = position.keyspace, .position = position.key, .close_timestamp = timestamp_};
    request.operations.push_back(step.encode());
  }
  RoundOutcome outcome = co_await run_round(coordinator_, std::move(request));
  for (const std::string& answer : outcome.answers) {
    outcome.error = outcome.error.has_value() ? outcome.error : codec::mvcc_error_of(answer);
  }
  if (outcome.error.has_value()) {
    co_return std::unexpected(not_committed(*outcome.error));
  }
  co_return {};
}

base::Error Snapshot::error_of(base::ByteView refusal) const {
  if (codec::is_sole_failure(refusal, codec::Failure::past_is_gone) && !has_client_timestamp_) {
    return {base::ErrorCode::conflict, "a database has kept its past only since this one began"};
  }
  if (const auto fenced = codec::fence_error_of(refusal)) {
    return {*fenced, {}};
  }
  return codec::mvcc_error_of(refusal).value_or(
      base::Error{base::ErrorCode::invalid_argument, "a shard cannot do it in a snapshot"});
}

}  // namespace ostraka::txn
