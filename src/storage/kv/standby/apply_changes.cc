#include "storage/kv/standby/apply_changes.h"

#include "codec/changes/change.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/overlay.h"
#include "storage/kv/etcd/etcd_shard.h"
#include "storage/kv/etcd/shard_rows.h"
#include "storage/kv/standby/admission.h"
#include "storage/kv/standby/fence.h"
#include "storage/kv/standby/key_changes_applier.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// One operation with its decoded changes.
struct AppliedChanges {
  model::KeyspaceId keyspace;
  std::vector<codec::Change> changes = {};
  bool are_etcd_rows = false;
};

bool is_change_of_whole_key(const codec::Change& change) {
  return change.kind == codec::ChangeKind::put || change.kind == codec::ChangeKind::remove;
}

base::Result<AppliedChanges> decode_applied_changes(const ShardState& state,
                                                    const codec::Operation& operation) {
  AppliedChanges applied{.keyspace = operation.keyspace};
  codec::ChangeReader reader(operation.value);
  for (codec::Change change;; applied.changes.push_back(change)) {
    const base::Result<bool> more = reader.next(change);
    if (!more.has_value()) {
      // The other cluster may run a later release, whose changes must not stop this shard.
      return mismatch("a change is malformed or of an unknown kind");
    }
    if (!*more) {
      break;
    }
    if (applied.changes.size() == kElementsMax) {
      return base::fail(base::ErrorCode::too_large);
    }
  }
  // An empty shard does not know its keyspace's API, but no etcd row has an empty key.
  applied.are_etcd_rows =
      state.is_etcd || (state.meta.extent.bounds().has_value() && operation.key.empty() &&
                        !applied.changes.empty() && !applied.changes.front().key.empty());
  return applied;
}

// In a sharded keyspace, a change must stay within the key that its transaction locks.
base::Status check_scope(ShardState& state, const codec::Operation& operation,
                         const AppliedChanges& applied) {
  if (!is_client_keyspace(operation.keyspace)) {
    return mismatch("a standby does not copy this keyspace");
  }
  if (applied.are_etcd_rows) {
    OSTRAKA_ASSIGN(const bool is_suitable, may_hold_etcd_store(state));
    const bool are_rows = std::ranges::all_of(applied.changes, [](const codec::Change& change) {
      return is_change_of_whole_key(change) && change.expiry_ms == 0;
    });
    return is_suitable && are_rows && operation.key.empty()
               ? base::Status()
               : mismatch("only an etcd store takes rows, and it takes no other changes");
  }
  const auto stays_within_key = [&operation](const codec::Change& change) {
    return change.key == operation.key && change.kind != codec::ChangeKind::rename &&
           change.kind != codec::ChangeKind::flush && change.kind != codec::ChangeKind::swap;
  };
  return !state.meta.extent.bounds().has_value() ||
                 std::ranges::all_of(applied.changes, stays_within_key)
             ? base::Status()
             : mismatch("a change in a sharded keyspace concerns other keys");
}

void write_etcd_rows(LiveKeys& keys, const AppliedChanges& applied, model::LogIndex index) {
  ShardRows rows(keys, index);
  for (const codec::Change& change : applied.changes) {
    change.kind == codec::ChangeKind::put ? rows.put(change.key, change.new_value.value_or(""))
                                          : rows.remove(change.key);
  }
  mark_as_etcd_shard(keys.state());
}

base::Status write_applied_changes(LiveKeys& keys, const AppliedChanges& applied,
                                   model::LogIndex index) {
  if (applied.are_etcd_rows) {
    write_etcd_rows(keys, applied, index);
    return {};
  }
  ShardState& state = keys.state();
  // A fresh size limit, so that the entry's other commands cannot make a tried operation fail.
  const std::size_t written_before = state.buffer.pending.entry_bytes();
  state.buffer.pending.begin_entry();
  const base::WallTime present = std::exchange(state.meta.applied.log_time, base::WallTime());
  base::Status status = KeyChangesApplier(keys, applied.keyspace, index).apply(applied.changes);
  state.meta.applied.log_time = present;
  state.buffer.pending.add_entry_bytes(written_before);
  return status;
}

base::Status dry_run_applied_changes(LiveKeys& keys, std::span<const codec::Operation> command) {
  ShardState& state = keys.state();
  if (state.standby_fence.is_open()) {
    return mismatch("the shard accepts clients' writes");
  }
  if (state.standby_fence.has_lost_writes) {
    return mismatch("the shard has lost writes");
  }
  std::vector<AppliedChanges> all;
  bool may_fail = false;
  for (const codec::Operation& operation : command) {
    if (operation.code == codec::OpCode::apply_changes) {
      OSTRAKA_ASSIGN(AppliedChanges applied, decode_applied_changes(state, operation));
      OSTRAKA_TRY(check_scope(state, operation, applied));
      may_fail = may_fail || !std::ranges::all_of(applied.changes, is_change_of_whole_key);
      all.push_back(std::move(applied));
    }
  }
  if (!may_fail) {
    return {};
  }
  Overlay overlay(state);
  const Overlay::Scope scope(overlay, base::WallTime());
  state.set_version(kDryRunVersion);
  for (const AppliedChanges& applied : all) {
    OSTRAKA_TRY(write_applied_changes(keys, applied, kDryRunVersion));
    if (state.buffer.pending.entry_bytes() > kEntryBytesMax) {
      return base::fail(base::ErrorCode::too_large);
    }
  }
  return {};
}

// Writes the failure for a mismatch or an exceeded limit. Other errors are those of the engine.
base::Result<bool> report_unless_applied(const base::Status& status, codec::ResultWriter& out) {
  if (status.has_value()) {
    return true;
  }
  if (is_mismatch(status)) {
    out.failure(codec::Failure::refused, status.error().context);
  } else if (status.error().code == base::ErrorCode::too_large) {
    out.failure(codec::Failure::too_long);
  } else {
    return std::unexpected(status.error());
  }
  return false;
}

}  // namespace

base::Result<bool> try_applied_changes(LiveKeys& keys, std::span<const codec::Operation> command,
                                       codec::ResultWriter& out) {
  if (keys.state().is_dry_run()) {  // overlays do not nest
    out.failure(codec::Failure::bad_arguments);
    return false;
  }
  return report_unless_applied(dry_run_applied_changes(keys, command), out);
}

base::Status apply_changes(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                           codec::ResultWriter& out) {
  const base::Result<AppliedChanges> applied = decode_applied_changes(keys.state(), operation);
  const base::Status status = applied.has_value() ? write_applied_changes(keys, *applied, index)
                                                  : std::unexpected(applied.error());
  OSTRAKA_ASSIGN(const bool is_applied, report_unless_applied(status, out));
  if (is_applied) {
    out.ok();
  } else if (!keys.state().is_dry_run()) {
    note_lost_standby_writes(keys.state());  // nobody reads the result of a write intent
  }
  return {};
}

}  // namespace ostraka::kv
