#include "storage/kv/apply/operations.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/store_failure.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "storage/kv/apply/long_work.h"
#include "storage/kv/apply/memory_limits.h"
#include "storage/kv/cache/cache_operations.h"
#include "storage/kv/change_log/change_log_operations.h"
#include "storage/kv/etcd/etcd_shard.h"
#include "storage/kv/multi_leader/admission.h"
#include "storage/kv/multi_leader/cell_merge.h"
#include "storage/kv/multi_leader/cell_scan.h"
#include "storage/kv/multi_leader/conflicts.h"
#include "storage/kv/multi_leader/local_writes.h"
#include "storage/kv/mvcc/mvcc_operations.h"
#include "storage/kv/mvcc/mvcc_reads.h"
#include "storage/kv/reshard/migration_chunks.h"
#include "storage/kv/standby/apply_changes.h"
#include "storage/kv/standby/fence.h"
#include "storage/kv/types/dump/value_operations.h"
#include "storage/kv/types/string/comparison_operations.h"

// The op codes of collections are dispatched by their own classes.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// The cluster's own records are read beside suspended work, so their commands are never split.
void count_result(const codec::Operation& operation, std::size_t bytes) {
  if (operation.keyspace < model::kPartitionedEnd) {
    LongWork::count_bytes(bytes);
  }
}

}  // namespace

base::Status Operations::execute(std::span<const Operation> operations, model::LogIndex index,
                                 Writer& out) {
  if (!holds_all(operations)) {
    out.failure(state_.meta.extent.rejection_of(operations));
    return {};
  }
  OSTRAKA_ASSIGN(const bool passed, check_read_set(operations, out));
  state_.meter.begin_command();
  return passed ? perform_all(operations, index, out) : base::Status();
}

base::Result<bool> Operations::check_read_set(std::span<const Operation> operations, Writer& out) {
  if (refuses_unmergeable(state_, operations, out)) {
    return false;
  }
  // A script has passed this check on the leader, and its reply is already fixed.
  if (state_.caches.is_on() && !scripts_.is_replaying()) [[unlikely]] {
    OSTRAKA_ASSIGN(const bool is_too_large, exceeds_cache_share(keys_, operations));
    if (is_too_large || adds_to_full_cache(state_, operations)) {
      out.failure(Failure::out_of_memory);
      return false;
    }
  }
  if (state_.meta.extent.is_multi_leader() && !scripts_.is_replaying()) [[unlikely]] {
    const std::string refusal = multi_leader_transfer_refusal(state_, operations);
    if (!refusal.empty()) {
      out.failure(Failure::not_mergeable, refusal);
      return false;
    }
  }
  if (!scripts_.is_replaying() && !admits_command(state_, operations, out)) {
    return false;
  }
  OSTRAKA_ASSIGN(const Operation* const guard, first_failed_check(operations));
  if (guard != nullptr) {
    guard->code != OpCode::set_if_absent_all ? out.aborted() : out.integer(0);
    return false;
  }
  count_repeated_keys(state_, operations);
  for (const Operation& operation : operations) {
    if (operation.code == OpCode::apply_changes) [[unlikely]] {
      return try_applied_changes(keys_, operations, out);
    }
  }
  return true;
}

base::Status Operations::perform_all(std::span<const Operation> operations, model::LogIndex index,
                                     Writer& out) {
  index_ = index;
  state_.set_version(index);
  if (state_.changes.is_on()) [[unlikely]] {
    return perform_watched(operations, out);
  }
  for (const Operation& operation : operations) {
    OSTRAKA_TRY(perform_metered(operation, out));
  }
  return {};
}

base::Status Operations::perform_metered(const Operation& operation, Writer& out) {
  const auto perform_into = [&](Writer& results) {
    return state_.meta.extent.is_multi_leader() ? perform_at_site(operation, results)
                                                : perform(operation, results);
  };
  if (!amplifies(state_, operation)) {
    return perform_into(out);
  }
  const Admission admission = admit_operation(state_, operation, out);
  if (admission == Admission::refused) {
    return {};
  }
  if (admission == Admission::drop_result) {
    std::string result;
    Writer dropped(result);
    OSTRAKA_TRY(perform_into(dropped));
    write_dropped(result, out);
    return {};
  }
  const std::size_t returned_before = out.size();
  const std::size_t written_before = state_.buffer.pending.entry_bytes();
  cell_bytes_ = 0;
  OSTRAKA_TRY(perform_into(out));
  state_.meter.returned_bytes += out.size() - returned_before;
  count_result(operation, out.size() - returned_before);
  state_.meter.copied_bytes +=
      static_cast<std::int64_t>(state_.buffer.pending.entry_bytes() - written_before - cell_bytes_);
  return {};
}

base::Status Operations::perform_at_site(const Operation& operation, Writer& out) {
  // The commands of a script come here one by one.
  if (codec::is_read(operation.code) || codec::is_cell_operation(operation.code) ||
      operation.code == OpCode::script_done) {
    return perform(operation, out);
  }
  OSTRAKA_ASSIGN(const std::string refusal, multi_leader_size_refusal(keys_, operation));
  if (!refusal.empty()) {
    out.failure(Failure::refused, "ERR " + refusal);
    return {};
  }
  if (state_.is_dry_run()) {
    return perform(operation, out);
  }
  state_.change_log.begin_capture();
  const base::Status performed = perform(operation, out);
  const base::ByteView changes = state_.change_log.end_capture();
  OSTRAKA_TRY(performed);
  const std::size_t written_before = state_.buffer.pending.entry_bytes();
  base::Status recorded = record_local_write(keys_, operation, changes, index_);
  cell_bytes_ = state_.buffer.pending.entry_bytes() - written_before;
  return recorded;
}

base::Status Operations::perform_on_cells(const Operation& operation, Writer& out) {
  if (!state_.meta.extent.is_multi_leader()) {
    out.failure(Failure::refused, "ERR this command is only for multi-leader keyspaces");
    return {};
  }
  switch (operation.code) {
    case OpCode::scan_cells:
      return answer_scan_cells(state_, operation, out);
    case OpCode::conflicts_of:
      return answer_conflicts(keys_, operation, out);
    case OpCode::merge_cells:
      return merge_cells(keys_, operation, index_, out);
    case OpCode::collect_cells:
      return collect_cells(keys_, operation, index_, out);
    default:
      return resolve_conflicts(keys_, operation, index_, out);
  }
}

base::Status Operations::perform_watched(std::span<const Operation> operations, Writer& out) {
  KeyChanges& changes = state_.changes;
  changes.begin_command(operations, index_.value(), scripts_.is_replaying());
  // A blind write does not read the old record, but the events "new" and "expired" depend on it.
  const bool wants_ends = changes.wants(EventKind::expired) || changes.wants(EventKind::hash);
  const bool looks =
      changes.wants(EventKind::created) || (wants_ends && state_.expired(state_.expiry_min));
  for (const Operation& operation : operations) {
    const bool overwrites = operation.code == OpCode::set || operation.code == OpCode::set_for ||
                            operation.code == OpCode::combine_bits;
    if (looks && overwrites) {
      OSTRAKA_TRY(keys_.edit(operation.keyspace, operation.key));
    }
    OSTRAKA_TRY(perform_metered(operation, out));
    changes.end_operation(operation);
  }
  return {};
}

// wrong_shard must mean that nothing was executed, because the router resends the command to
// another shard.
bool Operations::holds_all(std::span<const Operation> operations) const {
  for (const Operation& operation : operations) {
    if (!state_.meta.extent.holds(operation)) {
      return planted(base::PlantedBug::kv_judges_first_only) && &operation != operations.data();
    }
  }
  return true;
}

base::Result<const codec::Operation*> Operations::first_failed_check(
    std::span<const Operation> operations) {
  for (const Operation& operation : operations) {
    if (!codec::is_read_set_check(operation.code)) [[likely]] {
      continue;
    }
    if (operation.code == OpCode::check_element || operation.code == OpCode::check_keys) {
      OSTRAKA_ASSIGN(const bool holds, operation.code == OpCode::check_keys
                                           ? scans_.has_keys(operation)
                                           : collections_.holds(operation));
      if (!holds) {
        return &operation;
      }
      continue;
    }
    const bool by_version = operation.code == OpCode::check_version;
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
    OSTRAKA_ASSIGN(const std::uint64_t version,
                   key_operations_.version_of(operation, present, live));
    const bool holds =
        by_version ? version == static_cast<std::uint64_t>(operation.number) : !present;
    if (!holds) {
      return &operation;
    }
  }
  return nullptr;
}

base::Status Operations::read(const Operation& operation, Writer& out) {
  OSTRAKA_ASSERT(codec::is_read(operation.code), "not a read");
  const std::size_t returned_before = out.size();
  OSTRAKA_TRY(refuses_unmergeable(state_, {&operation, 1}, out) ? base::Status()
                                                                : perform(operation, out));
  count_result(operation, out.size() - returned_before);
  return {};
}

base::Status Operations::perform(const Operation& operation, Writer& out) {
  switch (operation.code) {
    case OpCode::get:
    case OpCode::string_length:
      return strings_.look_up(operation, out);
    case OpCode::exists:
    case OpCode::expiry_of:
    case OpCode::key_version:
      return key_operations_.look_up(operation, out);
    case OpCode::get_range:
      return strings_.get_range(operation, out);
    case OpCode::scan:
    case OpCode::scan_reverse:
      return scans_.scan(operation, out);
    case OpCode::count:
      return scans_.count(operation, out);
    case OpCode::random_key:
      return scans_.random_key(operation, out);
    case OpCode::log_time:
      out.integer(state_.log_time_of_read().as_milliseconds());
      return {};
    case OpCode::set:
      return strings_.set(operation, index_, out);
    case OpCode::remove:
      return key_operations_.remove(operation, out);
    case OpCode::increment:
      return strings_.increment(operation, index_, out);
    case OpCode::append:
      return strings_.append(operation, index_, out);
    case OpCode::set_range:
      return strings_.set_range(operation, index_, out);
    case OpCode::get_remove:
      return strings_.get_remove(operation, out);
    case OpCode::expire_at:
      return key_operations_.expire_at(operation, index_, out);
    case OpCode::persist:
      return key_operations_.persist(operation, index_, out);
    case OpCode::get_expire:
      return strings_.get_expire(operation, index_, out);
    case OpCode::rename:
      return transfers_.rename(operation, index_, out);
    case OpCode::copy:
      return transfers_.copy(operation, index_, out);
    case OpCode::flush_keyspace:
      return key_operations_.flush_keyspace(operation, out);
    case OpCode::remove_expired:
      return key_operations_.remove_expired(operation, index_, out);
    case OpCode::set_for:
    case OpCode::expire_in:
    case OpCode::get_expire_in:
      return perform_relative(operation, out);
    case OpCode::set_fence:
    case OpCode::export_chunks:
    case OpCode::import_chunk:
      return perform_migration(operation, out);
    case OpCode::etcd_read:
    case OpCode::etcd_write:
      return perform_etcd_operation(keys_, operation, index_, out);
    case OpCode::check_version:
    case OpCode::check_element:
    case OpCode::check_keys:
    case OpCode::set_if_absent_all:  // a read-set check that has passed
    case OpCode::touch:
      out.nil();
      return {};
    default:
      return perform_other(operation, out);
  }
}

base::Status Operations::perform_relative(const Operation& operation, Writer& out) {
  const auto absolute = [&](OpCode code) { return with_absolute_expiry(state_, operation, code); };
  if (operation.code == OpCode::set_for) {
    return strings_.set(absolute(OpCode::set), index_, out);
  }
  return operation.code == OpCode::expire_in
             ? key_operations_.expire_at(absolute(OpCode::expire_at), index_, out)
             : strings_.get_expire(absolute(OpCode::get_expire), index_, out);
}

base::Status Operations::perform_migration(const Operation& operation, Writer& out) {
  if (operation.code == OpCode::set_fence) {
    return fences_.set_fence(operation, scripts_.is_replaying(), out);
  }
  return operation.code == OpCode::export_chunks ? answer_export_chunks(keys_, operation, out)
                                                 : import_chunk(keys_, operation, index_, out);
}

// Dispatches script effects and the operations that other classes implement.
base::Status Operations::perform_other(const Operation& operation, Writer& out) {
  if (operation.code == OpCode::script_done) {
    return scripts_.replay(operation, index_, out);
  }
  // Invalid here: only the leader runs a script, and transaction steps and MVCC reads have fixed
  // positions in a command (txn/participant.h).
  if (operation.code == OpCode::run_script || codec::is_txn_step(operation.code) ||
      MvccReads::begins(operation.code)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (is_mvcc_operation(operation.code)) {
    perform_mvcc_operation(state_, operation, out);
    return {};
  }
  if (codec::is_change_log_operation(operation.code)) {
    return perform_change_log_operation(state_, operation, out);
  }
  if (codec::is_cache_step(operation.code) || operation.code == OpCode::evict) {
    return perform_cache_operation(keys_, operation, out);
  }
  if (operation.code == OpCode::apply_changes) {
    return apply_changes(keys_, operation, index_, out);
  }
  if (operation.code == OpCode::set_standby_fence) {
    return set_standby_fence(keys_, operation, index_, out);
  }
  if (codec::is_cell_operation(operation.code)) {
    return perform_on_cells(operation, out);
  }
  if (operation.code == OpCode::value_of) {
    return answer_value_of(keys_, operation, out);
  }
  if (operation.code == OpCode::put_value) {
    return put_value(keys_, operation, index_, out);
  }
  if (operation.code == OpCode::note || operation.code == OpCode::store_failure) {
    operation.code == OpCode::note ? out.bytes(operation.value)
                                   : codec::answer_store_failure(operation, out);
    return {};
  }
  if (operation.code == OpCode::refuse) {
    return key_operations_.refuse(operation, out);
  }
  if (operation.code == OpCode::swap_keyspaces) {
    return key_operations_.swap_keyspaces(operation, index_, out);
  }
  if (is_comparison_operation(operation.code)) {
    return perform_comparison_operation(keys_, operation, index_, out);
  }
  if (BitOperations::has(operation.code)) {
    return bits_.perform(operation, index_, out);
  }
  if (HyperLogLogOperations::has(operation.code)) {
    return hyperloglogs_.perform(operation, index_, out);
  }
  if (SortedSetOperations::has(operation)) {
    return sorted_.perform(operation, index_, out);
  }
  if (codec::is_on_lists(operation.code)) {
    return lists_.perform(operation, index_, out);
  }
  if (codec::is_on_streams(operation.code)) {
    return streams_.perform(operation, index_, out);
  }
  return collections_.perform(operation, index_, out);
}

}  // namespace ostraka::kv
