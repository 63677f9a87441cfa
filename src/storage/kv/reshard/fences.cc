#include "storage/kv/reshard/fences.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kFenceFormat = 1;

void put_fence(port::WriteBatch& batch, model::ShardId shard, model::KeyspaceId keyspace,
               const MigrationFence& fence) {
  std::string key = meta_key(shard, MetaKind::fence);
  append_u32(key, keyspace.value());
  std::string record;
  base::Writer out(record);
  out.u8(kFenceFormat);
  out.u8(static_cast<std::uint8_t>(fence.state));
  out.varint(fence.epoch);
  out.varint(fence.attempt);
  out.varint(fence.round);
  out.u32(fence.marked.keyspace.value());
  out.u32(fence.marked.generation);
  out.u8(fence.is_invalidated ? 1 : 0);
  batch.put(port::Family::meta, key, record);
}

base::Result<MigrationFence> decode_fence(base::ByteView record) {
  base::Reader in(record);
  if (const std::uint8_t format = in.u8(); in.ok() && format != kFenceFormat) {
    return base::fail(base::ErrorCode::format_unknown, "migration fence record");
  }
  const MigrationFence fence{
      .state = static_cast<codec::FenceState>(in.u8()),
      .epoch = in.varint(),
      .attempt = in.varint(),
      .round = in.varint(),
      .marked = {.keyspace = model::KeyspaceId(in.u32()), .generation = in.u32()},
      .is_invalidated = in.u8() != 0};
  if (!in.finished() || fence.state > codec::FenceState::filling) {
    return base::fail(base::ErrorCode::corruption, "migration fence record");
  }
  return fence;
}

}  // namespace

base::Status MigrationFences::load() {
  fences_.clear();
  changed_at_ = {};
  const std::string lower = meta_key(state_.shard, MetaKind::fence);
  const auto it = state_.engine.iterate({.family = port::Family::meta,
                                         .lower = lower,
                                         .upper = meta_key(state_.shard, MetaKind::mark)});
  for (it->seek_first(); it->valid(); it->next()) {
    OSTRAKA_ASSIGN(const MigrationFence fence, decode_fence(it->value()));
    if (it->key().size() != lower.size() + 4) {
      return base::fail(base::ErrorCode::corruption, "migration fence record");
    }
    fences_[model::KeyspaceId(versioned::get_u32_be(it->key().data() + lower.size()))] = fence;
  }
  publish();
  return it->status();
}

const MigrationFence* MigrationFences::find(model::KeyspaceId keyspace) const {
  const auto found = fences_.find(keyspace);
  return found == fences_.end() ? nullptr : &found->second;
}

void MigrationFences::set(model::KeyspaceId keyspace, const MigrationFence& fence,
                          bool may_reopen) {
  if (const MigrationFence* const before = find(keyspace)) {
    OSTRAKA_ASSERT(fence.epoch >= before->epoch,
                   "a migration fence never returns to an older epoch");
    OSTRAKA_ASSERT(!fence.admits_clients() || may_reopen ||
                       (before->state != codec::FenceState::closed &&
                        before->state != codec::FenceState::vacated),
                   "a closed source serves again only after it was refilled");
  }
  fences_[keyspace] = fence;
  put_fence(*state_.buffer.batch, state_.shard, keyspace, fence);
  changed_at_ = state_.meta.applied.index.next();
  publish();
}

void MigrationFences::publish() {
  std::vector<model::KeyspaceId> barred;
  marks_ = false;
  for (const auto& [keyspace, fence] : fences_) {
    marks_ = marks_ || fence.marks();
    const bool leaks =
        fence.state == codec::FenceState::vacated && planted(base::PlantedBug::kv_gate_lets_in);
    if (!fence.admits_clients() && !leaks) {
      barred.push_back(keyspace);
    }
  }
  state_.meta.extent.set_fenced(std::move(barred));
  state_.buffer.elements.on_write = nullptr;
  if (marks_) {
    state_.buffer.elements.on_write = [this](base::ByteView row) { mark(row, {}); };
  }
}

bool MigrationFences::is_invalidated(model::KeyspaceId keyspace,
                                     const MigrationFence& fence) const {
  return fence.is_invalidated || (fence.marks() && state_.prefix(keyspace) != fence.marked);
}

void MigrationFences::note_emptied(model::KeyspaceId keyspace) {
  if (const MigrationFence* const present = find(keyspace);
      present != nullptr && present->marks()) {
    MigrationFence fence = *present;
    fence.is_invalidated = true;
    set(keyspace, fence);
  }
}

void MigrationFences::mark_record_dirty(base::ByteView stored_key) {
  mark(stored_key, {&kDirtyRecordMark, 1});
}

// In a dry run, the mark goes to the overlay's batch, which is never written.
void MigrationFences::mark(base::ByteView stored, base::ByteView kind) {
  const base::Result<versioned::StoredKey> key = versioned::decode_key(stored);
  for (const auto& [keyspace, fence] : fences_) {
    if (fence.marks() && key.has_value() && key->prefix == fence.marked) {
      state_.buffer.batch->put(
          port::Family::meta,
          dirty_marks_prefix(keyspace, fence.round).append(kind).append(key->user_key), {});
    }
  }
}

std::string MigrationFences::dirty_marks_prefix(model::KeyspaceId keyspace,
                                                std::uint64_t round) const {
  std::string key = meta_key(state_.shard, MetaKind::mark);
  append_u32(key, keyspace.value());
  append_u64(key, round);
  return key;
}

void MigrationFences::drop_dirty_marks_before(model::KeyspaceId keyspace, std::uint64_t round) {
  if (round > 1) {
    state_.buffer.batch->remove_range(port::Family::meta, dirty_marks_prefix(keyspace, 0),
                                      dirty_marks_prefix(keyspace, round));
  }
}

bool MigrationFences::allows_merge() const {
  return std::ranges::all_of(
      fences_, [](const auto& each) { return each.second.state == codec::FenceState::open; });
}

void MigrationFences::copy_to(model::ShardId shard, bool has_lost) const {
  for (const auto& [keyspace, own] : fences_) {
    MigrationFence fence = own;
    fence.is_invalidated =
        fence.is_invalidated || (has_lost && fence.state != codec::FenceState::open);
    put_fence(*state_.buffer.batch, shard, keyspace, fence);
  }
}

}  // namespace ostraka::kv
