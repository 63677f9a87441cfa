#include "storage/kv/etcd/etcd_shard.h"

#include "base/assert.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"
#include "codec/etcd/reply_head.h"
#include "model/cluster_version.h"
#include "model/etcd_keyspace_id.h"
#include "storage/etcd/store.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/etcd/shard_rows.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/state_hash.h"
#include "storage/kv/state/stored_keys.h"

namespace ostraka::kv {
namespace {

constexpr base::ByteView kHashedEtcdMark = "etcd";

std::string etcd_mark() { return {static_cast<char>(kMetaFormatVersion)}; }

void put_etcd_mark(ShardState& state, model::ShardId shard) {
  state.buffer.batch->put(port::Family::meta, meta_key(shard, MetaKind::etcd), etcd_mark());
}

etcd::Limits etcd_limits(const ShardState& state) {
  return state.meta.applied.cluster_version >= model::kClusterVersionEtcdRecovery
             ? etcd::kExtendedLimits
             : etcd::Limits();
}

// The store would take other keys for damaged rows, and that would stop the shard.
base::Result<bool> may_become_etcd_shard(ShardState& state) {
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  if (!bounds.has_value() || bounds->partition != model::Partition::range ||
      !bounds->lower.empty() || !bounds->upper.empty()) {
    return false;
  }
  Cursor cursor(state);
  cursor.seek_forward(bounds->keyspace, {}, {});
  OSTRAKA_TRY(cursor.status());
  return !cursor.valid();
}

// An etcd shard is never split, so only an unsafe recovery has raised its epoch. The lost replicas
// may have had writes although this one has none.
bool was_recovered_empty(const ShardState& state) {
  return !state.is_etcd && state.meta.extent.bounds()->epoch > model::Epoch(1);
}

// The keyspace was created for a restore, and its store has no header row yet that says so.
bool awaits_load(const ShardState& state) {
  return !state.is_etcd && model::starts_closed(state.meta.extent.bounds()->keyspace);
}

// Begins a load without an ID and without data, which any restore or import may take over.
base::Status close_for_load(ShardState& state, etcd::Store& store) {
  OSTRAKA_ASSIGN(const etcd::Outcome outcome,
                 store.execute({.kind = etcd::CommandKind::load, .caller = {.is_internal = true}},
                               state.log_time_of_read()));
  OSTRAKA_ASSERT(outcome.error == etcd::Error::none, "an empty store accepts a load");
  return {};
}

// An entry holds thousands of commands. Each may return or copy many megabytes, which every replica
// holds in memory, again after a restart. Commands with a small bound, such as renewals, still run.
bool exceeds_entry(const ShardState& state, etcd::CommandKind kind) {
  using etcd::CommandKind;
  return state.buffer.pending.entry_bytes() > kResultBytesMax &&
         (kind == CommandKind::put || kind == CommandKind::delete_range ||
          kind == CommandKind::txn || kind == CommandKind::lease_revoke);
}

base::Result<etcd::Outcome> execute_write(ShardState& state, etcd::Store& store,
                                          const etcd::Command& command) {
  if (exceeds_entry(state, command.kind)) {
    return etcd::Outcome{.error = etcd::Error::too_many_requests};
  }
  const bool must_close = awaits_load(state);
  if (was_recovered_empty(state) || (!state.is_etcd && state.standby_fence.defers_revision_raise)) {
    OSTRAKA_TRY(store.note_recovery());
    mark_as_etcd_shard(state);
  }
  if (must_close) {
    OSTRAKA_TRY(close_for_load(state, store));
    mark_as_etcd_shard(state);
  }
  OSTRAKA_ASSIGN(etcd::Outcome outcome, store.execute(command, state.log_time_of_read()));
  if (outcome.error == etcd::Error::none) {
    mark_as_etcd_shard(state);
  }
  state.buffer.pending.add_entry_bytes(outcome.body.size());
  return outcome;
}

// Only the remaining time of a lease depends on the clock. Asking for it would make other reads
// wait while a new leader confirms the log time.
base::WallTime time_for(const ShardState& state, etcd::CommandKind kind) {
  const bool reads_leases =
      kind == etcd::CommandKind::lease_time_to_live || kind == etcd::CommandKind::lease_step;
  return reads_leases ? state.log_time_of_read() : state.meta.applied.log_time;
}

base::Result<etcd::Outcome> execute_read(ShardState& state, etcd::Store& store,
                                         const etcd::Command& command) {
  if (was_recovered_empty(state)) {
    return etcd::Outcome{.error = etcd::Error::no_leader};  // as after Store::note_recovery()
  }
  if (!awaits_load(state)) {
    return store.execute(command, time_for(state, command.kind));
  }
  // A read cannot call close_for_load(), so it answers as the closed store would.
  if (command.kind != etcd::CommandKind::status) {
    return etcd::Outcome{.error = etcd::Error::loading};
  }
  OSTRAKA_ASSIGN(const etcd::Outcome empty, store.execute(command, time_for(state, command.kind)));
  OSTRAKA_ASSIGN(etcd::StoreStatus status, etcd::decode<etcd::StoreStatus>(empty.body));
  status.is_loading = true;
  return etcd::Outcome{.body = etcd::encode(status)};
}

}  // namespace

base::Result<bool> may_hold_etcd_store(ShardState& state) {
  return state.is_etcd ? true : may_become_etcd_shard(state);
}

void mark_as_etcd_shard(ShardState& state) {
  if (!state.is_etcd && !state.is_dry_run()) {
    state.is_etcd = true;
    put_etcd_mark(state, state.shard);
  }
}

base::Status perform_etcd_operation(LiveKeys& keys, const codec::Operation& operation,
                                    model::LogIndex index, codec::ResultWriter& out) {
  ShardState& state = keys.state();
  const base::Result<etcd::Command> command = etcd::decode_command(operation.value);
  if (!command.has_value() && command.error().code == base::ErrorCode::format_unknown) {
    return std::unexpected(command.error());
  }
  const bool is_read = codec::is_read(operation.code);
  OSTRAKA_ASSIGN(const bool is_suitable, may_hold_etcd_store(state));
  if (!is_suitable || !command.has_value() || etcd::is_read(command->kind) != is_read) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  ShardRows rows(keys, index);
  etcd::Store store(rows, etcd_limits(state));
  OSTRAKA_ASSIGN(etcd::Outcome outcome, is_read ? execute_read(state, store, *command)
                                                : execute_write(state, store, *command));
  // The front end's node may learn of a switchover only after the new primary's first write.
  if (is_read && outcome.error == etcd::Error::none && !state.standby_fence.is_open() &&
      etcd_limits(state).is_extended) {
    etcd::encode_to(outcome.body, etcd::ReplyHead{.is_standby = true});
  }
  out.bytes(etcd::encode_reply(outcome.reply()));
  return {};
}

base::Result<std::optional<base::WallTime>> next_etcd_tick(ShardState& state) {
  OSTRAKA_TRY(state.buffer.check_epoch());
  LiveKeys keys(state);
  ShardRows rows(keys);
  return etcd::Store(rows, etcd_limits(state)).next_tick();
}

base::Result<std::string> due_etcd_tick(ShardState& state, base::WallTime now) {
  OSTRAKA_ASSIGN(const std::optional<base::WallTime> due, next_etcd_tick(state));
  // A locked or fenced shard would refuse the tick.
  if (!due.has_value() || now < *due || state.locks.shard_lock().has_value() ||
      !state.standby_fence.is_open()) {
    return std::string();
  }
  return etcd::encode_shard_command(
      state.meta.extent.bounds()->keyspace,
      {.kind = etcd::CommandKind::tick, .caller = {.is_internal = true}});
}

base::Status note_etcd_recovery(ShardState& state) {
  state.write_at(0);  // the successor retains no old versions
  LiveKeys keys(state);
  return raise_etcd_revision(keys, state.meta.applied.index + state.meta.merge.version_offset);
}

base::Status raise_etcd_revision(LiveKeys& keys, model::LogIndex index) {
  ShardRows rows(keys, index);
  return etcd::Store(rows).note_recovery();
}

base::Status tick_etcd_store(LiveKeys& keys, model::LogIndex index) {
  ShardRows rows(keys, index);
  etcd::Store store(rows, etcd_limits(keys.state()));
  OSTRAKA_ASSIGN(const std::optional<base::WallTime> due, store.next_tick());
  if (due.has_value()) {
    OSTRAKA_TRY(store.execute({.kind = etcd::CommandKind::tick, .caller = {.is_internal = true}},
                              keys.state().log_time_of_read()));
  }
  return {};
}

base::Status EtcdPart::load(ShardState& state, Sessions* /*sessions*/) const {
  state.is_etcd = false;
  if (!state.meta.extent.bounds().has_value()) {
    return {};
  }
  std::string record;
  OSTRAKA_ASSIGN(
      const bool is_marked,
      state.engine.get(port::Family::meta, meta_key(state.shard, MetaKind::etcd), record));
  if (is_marked && record != etcd_mark()) {
    return base::fail(base::ErrorCode::format_unknown, "the mark of an etcd shard");
  }
  state.is_etcd = is_marked;
  return {};
}

void EtcdPart::split(ShardState& state, const NewShard& /*child*/) const {
  OSTRAKA_ASSERT(!state.is_etcd, "an etcd shard is never split");
}

// StateMachine::recover_as() has called note_etcd_recovery(), which may fail.
void EtcdPart::recover(ShardState& state, const NewShard& successor) const {
  if (state.is_etcd) {
    put_etcd_mark(state, successor.id);
  }
}

base::Status EtcdPart::hash(ShardState& state, Sessions& /*sessions*/, StateHasher& hasher) const {
  if (state.is_etcd) {
    hasher.add_row(kHashedEtcdMark, {});
  }
  return {};
}

void EtcdPart::checksum(const ShardState& state, ChecksumPlan& plan) const {
  if (state.is_etcd) {
    plan.fixed_metadata.append(kHashedEtcdMark);
  }
}

}  // namespace ostraka::kv
