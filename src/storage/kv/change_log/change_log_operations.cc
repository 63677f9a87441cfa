#include "storage/kv/change_log/change_log_operations.h"

#include "base/planted_bug.h"
#include "codec/changes/change_log.h"
#include "codec/changes/shard_lineage.h"
#include "codec/multi_leader/steps.h"
#include "storage/kv/change_log/page_reader.h"
#include "storage/kv/standby/fence.h"

#include <algorithm>
#include <optional>

namespace ostraka::kv {
namespace {

using codec::Failure;
using codec::OpCode;

// A commit timestamp is never below a prepare timestamp. A shard lock counts even if it has no
// flush yet, because a later step may add one and keeps the lock's timestamp.
codec::Timestamp oldest_pending(const LockTable& locks) {
  codec::Timestamp oldest = 0;
  const auto add = [&oldest](const KeyLock& lock) {
    const codec::Timestamp timestamp = std::max<codec::Timestamp>(lock.timestamp, 1);
    oldest = oldest == 0 ? timestamp : std::min(oldest, timestamp);
  };
  if (locks.shard_lock().has_value()) {
    add(*locks.shard_lock());
  }
  for (const auto& row : locks.queues().all()) {
    if (!row->value.front().writes.empty()) {
      add(row->value.front());
    }
  }
  return planted(base::PlantedBug::kv_frontier_past_intent) ? 0 : oldest;
}

base::Status read_changes(const ShardState& state, const codec::Operation& operation,
                          codec::ResultWriter& out) {
  const std::optional<codec::ReadChangesStep> step = codec::ReadChangesStep::decode(operation);
  const codec::ChangeLogStatus status = change_log_status_of(state, operation.keyspace);
  if (!step.has_value() || !state.is_reading()) {  // a page in a log entry would fill its session
    out.failure(Failure::bad_arguments);
  } else if (step->rows == codec::LogRowKind::cells ? !state.meta.extent.is_multi_leader()
                                                    : status.retention_ms == 0) {
    out.failure(Failure::no_change_stream);
  } else if (step->after < codec::ChangeRowId::end_of(status.complete_after)) {
    out.failure(Failure::cursor_too_old);
  } else if (step->until > status.resolved() && !state.meta.extent.is_fenced(step->keyspace)) {
    // A closed source is read up to a frontier of its target, which its own clock may not reach.
    out.failure(Failure::not_closed);
  } else {
    std::string rows;
    OSTRAKA_ASSIGN(const bool has_more, read_change_rows(state, *step, rows));
    codec::write_change_page(status, rows, has_more, out);
  }
  return {};
}

void answer_lineage(const ShardState& state, model::KeyspaceId keyspace, codec::ResultWriter& out) {
  const codec::ChangeLogStatus status = change_log_status_of(state, keyspace);
  // An unsafe recovery is no rollback: its next entry invalidates all cursors by itself.
  const ChangeStreamState* const stream = state.change_log.find(keyspace);
  const bool is_recovered = stream != nullptr && stream->is_recovered;
  codec::write_lineage_reply({.upper = status.upper,
                              .complete_after = status.complete_after,
                              .lineage = is_recovered ? model::Lineage() : state.lineage.current()},
                             out);
}

void write_change_log(ShardState& state, const codec::Operation& operation,
                      codec::ResultWriter& out) {
  // Neither the clock nor the log has an overlay. An etcd store records changes only for a standby.
  if (state.is_dry_run() || (state.is_etcd && operation.code == OpCode::retain_changes)) {
    out.failure(Failure::bad_arguments);
    return;
  }
  if (codec::NoteLostChangesStep::matches(operation)) {
    state.change_log.note_lost_writes();
    note_lost_standby_writes(state);
  } else if (codec::TrimCellLogStep::matches(operation)) {
    state.change_log.trim_until(operation.keyspace, MvccState::bounded(operation.number));
  } else if (operation.code == OpCode::retain_changes) {
    const auto step = codec::RetainChangesStep::decode(operation);
    state.change_log.set_retention(step.keyspace, step.retention_ms);
  } else {
    const codec::Timestamp closed =
        MvccState::bounded(codec::CloseTimestampStep::decode(operation).timestamp);
    if (!state.mvcc.is_within_skew(closed)) {
      out.failure(Failure::clocks_differ);
      return;
    }
    state.mvcc.reach(closed + 1);
  }
  state.write_at(state.mvcc.now());
  codec::write_change_log_status(change_log_status_of(state, operation.keyspace), out);
}

}  // namespace

codec::ChangeLogStatus change_log_status_of(const ShardState& state, model::KeyspaceId keyspace) {
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  const ChangeStreamState* const found = state.change_log.find(keyspace);
  const ChangeStreamState stream = found != nullptr ? *found : ChangeStreamState();
  return {.upper = bounds.has_value() ? bounds->upper : std::string(),
          .now = state.mvcc.now(),
          .oldest_pending = oldest_pending(state.locks),
          .latest_change = stream.latest_change,
          .complete_after = stream.complete_after,
          // The log that other sites need has no changes, so it must not pass for a stream.
          .retention_ms = state.meta.extent.is_multi_leader()
                              ? stream.setting_ms
                              : state.change_log.retention_of(keyspace),
          .setting_ms = stream.setting_ms};
}

base::Status perform_change_log_operation(ShardState& state, const codec::Operation& operation,
                                          codec::ResultWriter& out) {
  if (state.meta.extent.is_fenced(operation.keyspace) &&
      !codec::passes_migration_fence(operation)) {
    out.failure(Failure::fence_closed);
  } else if (operation.code == OpCode::read_changes) {
    return read_changes(state, operation, out);
  } else if (codec::ReadLineageStep::matches(operation) && !state.lineage.empty()) {
    answer_lineage(state, operation.keyspace, out);
  } else if (operation.code == OpCode::change_log_status) {
    codec::write_change_log_status(change_log_status_of(state, operation.keyspace), out);
  } else {
    write_change_log(state, operation, out);
  }
  return {};
}

std::string due_change_log_command(const ShardState& state, base::WallTime now) {
  if (!state.change_log.has_streams() || now.as_milliseconds() < state.change_log.due_ms()) {
    return {};
  }
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  const codec::CloseTimestampStep step{
      .keyspace = state.change_log.streams().begin()->first,
      .position = bounds.has_value() ? base::ByteView(bounds->lower) : base::ByteView()};
  codec::CommandBuilder command;
  command.add(step.encode());
  return command.take();
}

}  // namespace ostraka::kv
