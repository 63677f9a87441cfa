#include "storage/kv/standby/fence_state.h"

#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {

StandbyFence StandbyFence::recovered() const {
  StandbyFence fence = *this;
  fence.has_lost_writes = !is_open();
  return fence;
}

// The lower epoch makes a round in progress repeat its request, and the higher epoch still shuts
// out the requests of earlier rounds.
StandbyFence StandbyFence::merged(const StandbyFence& other) const {
  return {.epoch = std::min(epoch, other.epoch),
          .highest_epoch = std::max(highest_epoch, other.highest_epoch),
          .mode = std::max(mode, other.mode),
          .retention_ms = std::max(retention_ms, other.retention_ms),
          .has_lost_writes = has_lost_writes || other.has_lost_writes};
}

std::string encode_standby_fence(const StandbyFence& fence) {
  std::string record;
  if (fence != StandbyFence()) {
    base::Writer out(record);
    out.u8(kMetaFormatVersion);
    out.u64(fence.epoch);
    out.u64(fence.highest_epoch);
    out.u8(std::to_underlying(fence.mode));
    out.i64(fence.retention_ms);
    out.u8(fence.has_lost_writes ? 1 : 0);
    out.u8(fence.defers_revision_raise ? 1 : 0);
  }
  return record;
}

void put_standby_fence(port::WriteBatch& batch, model::ShardId shard, const StandbyFence& fence) {
  if (const std::string record = encode_standby_fence(fence); !record.empty()) {
    batch.put(port::Family::meta, meta_key(shard, MetaKind::standby_fence), record);
  }
}

base::Result<StandbyFence> load_standby_fence(port::Engine& engine, model::ShardId shard) {
  std::string record;
  OSTRAKA_ASSIGN(const bool is_present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::standby_fence), record));
  if (!is_present) {
    return StandbyFence();
  }
  base::Reader in(record);
  if (in.u8() != kMetaFormatVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "standby fence record");
  }
  const StandbyFence fence{.epoch = in.u64(),
                           .highest_epoch = in.u64(),
                           .mode = static_cast<codec::StandbyMode>(in.u8()),
                           .retention_ms = in.i64(),
                           .has_lost_writes = in.u8() != 0,
                           .defers_revision_raise = in.u8() != 0};
  if (!in.finished() || fence.epoch > fence.highest_epoch ||
      fence.mode > codec::StandbyMode::loading || fence.retention_ms < 0 ||
      fence.retention_ms > codec::kRetentionMsMax) {
    return base::fail(base::ErrorCode::corruption, "standby fence record");
  }
  return fence;
}

}  // namespace ostraka::kv
