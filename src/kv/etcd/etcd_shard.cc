#include "kv/etcd/etcd_shard.h"

#include "base/assert.h"
#include "etcd/api/command.h"
#include "etcd/store/store.h"
#include "kv/etcd/shard_rows.h"
#include "kv/state/cursor.h"
#include "kv/state/meta_record.h"
#include "kv/state/state_hash.h"
#include "kv/state/stored_keys.h"

namespace ostraka::kv {
namespace {

constexpr base::ByteView kHashedEtcdMark = "etcd";

std::string etcd_mark() { return {static_cast<char>(kMetaFormatVersion)}; }

void put_etcd_mark(ShardState& state, model::ShardId shard) {
  state.buffer.batch->put(port::Family::meta, meta_key(shard, MetaKind::etcd), etcd_mark());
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

}  // namespace

base::Status perform_etcd_operation(LiveKeys& keys, const codec::Operation& operation,
                                    model::LogIndex index, codec::ResultWriter& out) {
  ShardState& state = keys.state();
  const base::Result<etcd::Command> command = etcd::decode_command(operation.value);
  if (!command.has_value() && command.error().code == base::ErrorCode::format_unknown) {
    return std::unexpected(command.error());
  }
  const bool is_read = codec::is_read(operation.code);
  OSTRAKA_ASSIGN(const bool is_suitable, state.is_etcd ? true : may_become_etcd_shard(state));
  if (!is_suitable || !command.has_value() || etcd::is_read(command->kind) != is_read) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  ShardRows rows(keys, index);
  OSTRAKA_ASSIGN(const etcd::Outcome outcome,
                 etcd::Store(rows).execute(*command, state.log_time_of_read()));
  if (!state.is_etcd && !is_read && outcome.error == etcd::Error::none && !state.is_dry_run()) {
    state.is_etcd = true;
    put_etcd_mark(state, state.shard);
  }
  out.bytes(etcd::encode_reply(outcome.reply()));
  return {};
}

base::Result<std::optional<base::WallTime>> next_etcd_tick(ShardState& state) {
  OSTRAKA_TRY(state.buffer.check_epoch());
  LiveKeys keys(state);
  ShardRows rows(keys);
  return etcd::Store(rows).next_tick();
}

base::Result<std::string> due_etcd_tick(ShardState& state, base::WallTime now) {
  OSTRAKA_ASSIGN(const std::optional<base::WallTime> due, next_etcd_tick(state));
  // A locked shard would refuse the tick.
  if (!due.has_value() || now < *due || state.locks.shard_lock().has_value()) {
    return std::string();
  }
  return etcd::encode_shard_command(
      state.meta.extent.bounds()->keyspace,
      {.kind = etcd::CommandKind::tick, .caller = {.is_internal = true}});
}

base::Status skip_etcd_revisions(ShardState& state) {
  state.write_at(0);  // the successor retains no old versions
  LiveKeys keys(state);
  ShardRows rows(keys, state.meta.applied.index + state.meta.merge.version_offset);
  return etcd::Store(rows).skip_revisions(state.meta.applied.log_time);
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

// StateMachine::recover_as() has called skip_etcd_revisions(), which may fail.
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
