#include "storage/kv/mvcc/mvcc_operations.h"

#include "base/hash.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

void answer_mvcc_status(const ShardState& state, codec::ResultWriter& out) {
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  codec::write_mvcc_status({.upper = bounds.has_value() ? bounds->upper : std::string(),
                            .now = state.mvcc.now(),
                            .since = state.mvcc.since(),
                            .held_ms = state.mvcc.held_ms(state.log_time_of_read()),
                            .retention_ms = state.mvcc.retention_ms()},
                           out);
}

void hold_history(ShardState& state, const codec::RetainVersionsStep& step) {
  state.mvcc.hold(step.retain_from, step.duration_ms,
                  step.owner.empty() ? 0 : base::hash64(step.owner));
}

void retain_history(ShardState& state, const codec::Operation& operation,
                    codec::ResultWriter& out) {
  const codec::RetainVersionsStep step = codec::decode_retain_versions(operation);
  const codec::Timestamp closed = MvccState::bounded(step.close_timestamp);
  if (!codec::ignores_clock_skew(operation) && !state.mvcc.is_within_skew(closed)) {
    out.failure(codec::Failure::clocks_differ);
    return;
  }
  if (codec::SetRetentionStep::matches(operation)) {
    state.mvcc.set_retention(codec::SetRetentionStep::decode(operation).retention_ms);
  } else {
    hold_history(state, step);
  }
  state.mvcc.reach(closed + 1);
  answer_mvcc_status(state, out);
}

// Runs while the shards of the other keyspaces are locked.
void choose_snapshot_timestamp(ShardState& state, const codec::Operation& operation,
                               codec::ResultWriter& out) {
  const auto step = codec::ChooseTimestampStep::decode(operation);
  hold_history(state, step.retention());
  codec::SnapshotTimestamp fixed{.since = state.mvcc.since()};
  if (!step.only_renews) {
    fixed.timestamp = std::max(state.mvcc.now(), MvccState::bounded(step.at_least));
    state.mvcc.reach(fixed.timestamp + 1);
  }
  codec::write_snapshot_timestamp(fixed, out);
}

}  // namespace

void perform_mvcc_operation(ShardState& state, const codec::Operation& operation,
                            codec::ResultWriter& out) {
  if (operation.code == codec::OpCode::mvcc_status) {
    answer_mvcc_status(state, out);
    return;
  }
  // MVCC state has no overlay for dry runs. For a partitioned keyspace, only the router can choose
  // a snapshot timestamp.
  const bool fixes = operation.code == codec::OpCode::choose_snapshot_timestamp;
  if (state.is_dry_run() || (fixes && state.options.learns_bounds)) {
    out.failure(codec::Failure::bad_arguments);
    return;
  }
  fixes ? choose_snapshot_timestamp(state, operation, out) : retain_history(state, operation, out);
  state.write_at(state.mvcc.now());
}

}  // namespace ostraka::kv
