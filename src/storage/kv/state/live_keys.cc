#include "storage/kv/state/live_keys.h"

#include "base/hash.h"
#include "base/planted_bug.h"
#include "codec/types/collection.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// Removing a larger value frees its memory before the batch ends.
constexpr std::size_t kCapacityKept = std::size_t{1} << 16;

}  // namespace

void LiveKeys::select(model::KeyspaceId keyspace, base::ByteView key) {
  // The cluster's own records are read beside suspended work, so their commands are never split.
  if (keyspace < model::kPartitionedEnd) [[likely]] {
    LongWork::step();
  }
  key_.clear();
  versioned::append_prefix(key_, state_.prefix(keyspace));
  state_.meta.extent.append_position(key_, key);
  hash_ = base::hash64(key_);
}

void LiveKeys::select_position(model::KeyspaceId keyspace, base::ByteView position) {
  key_.clear();
  versioned::append_key(key_, state_.prefix(keyspace), position);
  hash_ = base::hash64(key_);
}

base::Result<bool> LiveKeys::load(CachedRecord& record) {
  if (LongWork::is_stopping()) [[unlikely]] {
    return LongWork::stopped();
  }
  if (state_.buffer.cache.find(key_, hash_, record)) {
    return true;
  }
  if (state_.buffer.is_engine_cleared()) {
    return false;
  }
  OSTRAKA_ASSIGN(const bool present, state_.engine.get(port::Family::data, key_, record_));
  if (!present) {
    return false;
  }
  OSTRAKA_ASSIGN(const versioned::Record stored, versioned::decode_record(record_));
  record = {.value = stored.value,
            .expiry_ms = stored.header.expiry_ms,
            .version = stored.header.version.high,
            .type = stored.header.type};
  if (!state_.is_memory_released) {
    state_.buffer.cache.put(key_, hash_, record);
  }
  return true;
}

base::Result<bool> LiveKeys::find(model::KeyspaceId keyspace, base::ByteView key,
                                  LiveRecord& live) {
  select(keyspace, key);
  base::Result<bool> found = state_.caches.is_on() ? find_in_cache(live) : find_selected(live);
  if (keyspace < model::kPartitionedEnd) [[likely]] {
    LongWork::count_bytes(live.value.size());
  }
  return found;
}

base::Result<bool> LiveKeys::find_in_cache(LiveRecord& live) {
  OSTRAKA_ASSIGN(const bool present, find_selected(live));
  if (present) {
    state_.caches.on_read(key_, hash_, live.expiry_ms);
  }
  return present;
}

base::Result<bool> LiveKeys::find_at(model::KeyspaceId keyspace, base::ByteView position,
                                     LiveRecord& live) {
  select_position(keyspace, position);
  return find_selected(live);
}

base::Result<bool> LiveKeys::find_selected(LiveRecord& live) {
  const Slot* slot = state_.buffer.pending.find(key_, hash_);
  if (slot == nullptr) {
    slot = state_.buffer.find_older(key_, hash_);
  }
  if (slot != nullptr) {
    live = {.value = slot->value,
            .expiry_ms = slot->expiry_ms,
            .version = slot->version,
            .type = slot->type};
    return is_live(*slot);
  }
  CachedRecord record;
  OSTRAKA_ASSIGN(const bool present, load(record));
  live = {.value = record.value,
          .expiry_ms = record.expiry_ms,
          .version = record.version,
          .type = record.type};
  return present && !state_.expired(lifetime_of(live).end_ms);
}

base::Result<Slot*> LiveKeys::slot_of(model::KeyspaceId keyspace, base::ByteView key) {
  select(keyspace, key);
  return selected_slot();
}

base::Result<Slot*> LiveKeys::selected_slot() {
  if (Slot* slot = state_.buffer.pending.find(key_, hash_); slot != nullptr) {
    return slot;
  }
  if (const Slot* leaving = state_.buffer.find_older(key_, hash_); leaving != nullptr) {
    return &state_.buffer.pending.add_over_in_flight(*leaving);
  }
  CachedRecord record;
  OSTRAKA_ASSIGN(const bool present, load(record));
  Slot& slot = state_.buffer.pending.add(key_, hash_);
  slot.present = present;
  slot.stored_known = true;
  slot.stored_present = present;
  if (present) {
    slot.value.assign(record.value);
    slot.value_bytes = record.value.size();
    slot.expiry_ms = record.expiry_ms;
    const Lifetime lifetime = lifetime_of(record);
    slot.end_ms = lifetime.end_ms;
    slot.stored_due_ms = lifetime.due_ms;
    slot.version = record.version;
    slot.type = record.type;
  }
  return &slot;
}

base::Result<Slot*> LiveKeys::edit_saving_old_version(model::KeyspaceId keyspace,
                                                      base::ByteView key) {
  OSTRAKA_ASSIGN(Slot* const slot, slot_of(keyspace, key));
  state_.buffer.old_versions.may_change(*slot);
  return slot;
}

Slot& LiveKeys::overwrite(model::KeyspaceId keyspace, base::ByteView key) {
  if (state_.buffer.old_versions.is_on()) [[unlikely]] {
    const base::Result<Slot*> slot = edit_saving_old_version(keyspace, key);
    if (slot.has_value()) {
      return **slot;
    }
    state_.buffer.old_versions.fail(slot.error());
  } else if (state_.records_changes() && state_.change_log.find(keyspace) != nullptr) {
    const base::Result<Slot*> slot = slot_of(keyspace, key);
    if (slot.has_value()) {
      return **slot;
    }
    state_.change_log.fail(slot.error());
  } else if (state_.caches.is_on() && state_.caches.find(keyspace) != nullptr) [[unlikely]] {
    if (const base::Result<Slot*> slot = slot_of(keyspace, key); slot.has_value()) {
      return **slot;
    }
    state_.caches.on_keys_replaced(keyspace, /*is_empty=*/false);  // the old size is unknown
  }
  select(keyspace, key);
  return unread_slot();
}

Slot& LiveKeys::overwrite_at(model::KeyspaceId keyspace, base::ByteView position) {
  select_position(keyspace, position);
  const base::Result<Slot*> slot = selected_slot();
  if (!slot.has_value()) {
    // A dry run may miss the cache. That must not fail the next entry, and it needs no old record.
    if (!state_.is_dry_run()) {
      state_.change_log.fail(slot.error());
    }
    return unread_slot();
  }
  if (state_.buffer.old_versions.is_on()) {
    state_.buffer.old_versions.may_change(**slot);
  }
  return **slot;
}

Slot& LiveKeys::unread_slot() {
  if (Slot* slot = state_.buffer.pending.find(key_, hash_); slot != nullptr) {
    return *slot;
  }
  if (const Slot* leaving = state_.buffer.find_older(key_, hash_); leaving != nullptr) {
    return state_.buffer.pending.add_over_in_flight(*leaving);
  }
  state_.orphans.request_sweep(state_.meta.applied.index.next());
  return state_.buffer.pending.add(key_, hash_);
}

void LiveKeys::written(Slot& slot, model::LogIndex index, std::int64_t expiry_ms) {
  const Lifetime lifetime =
      lifetime_of(LiveRecord{.value = slot.value, .expiry_ms = expiry_ms, .type = slot.type});
  if (state_.expired(lifetime.end_ms)) {
    if (KeyRecorder recorder(state_, slot); recorder.is_on()) {
      recorder.record_removal(expiry_ms, /*is_expired=*/true);
    }
    remove_recorded(slot);
    return;
  }
  if (state_.changes.is_on()) [[unlikely]] {
    note_change(slot, true);
  }
  if (!slot.dirty || !planted(base::PlantedBug::kv_version_of_first_write)) {
    slot.version = index.value();
  }
  if (state_.buffer.old_versions.is_on()) [[unlikely]] {
    state_.buffer.old_versions.has_changed(slot);
  }
  if (state_.caches.is_on()) [[unlikely]] {
    state_.caches.on_record(slot, expiry_ms);
  }
  slot.value_bytes = slot.value.size();
  slot.present = true;
  slot.dirty = true;
  slot.emitted = false;
  slot.expiry_ms = expiry_ms;
  slot.end_ms = lifetime.end_ms;
  if (lifetime.due_ms != 0) {
    state_.expiry_min = std::min(state_.expiry_min, lifetime.due_ms);
  }
  state_.buffer.pending.note_change(slot);
  state_.awaited.note(slot.key);
  if (state_.fences.marks()) [[unlikely]] {
    state_.fences.mark_record_dirty(slot.key);
  }
}

void LiveKeys::release(const Slot& slot) {
  if (slot.type == 0 || !slot.present || !is_row_encoded(slot.value)) {
    return;
  }
  if (const auto root = decode_collection_header(slot.value); root.has_value()) {
    std::string rows;
    append_rows_of(rows, slot.key, *root);
    state_.caches.on_rows_released(rows);
    state_.orphans.add(std::move(rows), state_.meta.applied.index.next());
  }
}

void LiveKeys::note_change(const Slot& before, bool is_there) {
  using Before = KeyChanges::Before;
  const Before ended = before.end_ms == before.expiry_ms ? Before::expired : Before::emptied;
  const Before was = is_live(before) ? Before::live : ended;
  state_.changes.note(before.key, before.present ? was : Before::absent, is_there);
}

void LiveKeys::remove(Slot& slot) {
  KeyRecorder(state_, slot).remove();
  remove_recorded(slot);
}

void LiveKeys::remove_loaded(Slot& slot) {
  KeyRecorder(state_, slot).remove();
  if (slot.present) {
    state_.removals.note(slot.key, slot.version);
  }
  clear_slot(slot);
}

void LiveKeys::remove_recorded(Slot& slot) {
  state_.removals.note(slot.key, state_.version().value());
  clear_slot(slot);
}

void LiveKeys::clear_slot(Slot& slot) {
  if (state_.changes.is_on()) [[unlikely]] {
    note_change(slot, false);
  }
  if (state_.buffer.old_versions.is_on()) [[unlikely]] {
    state_.buffer.old_versions.has_changed(slot);
  }
  release(slot);
  if (state_.caches.is_on()) [[unlikely]] {
    state_.caches.on_record(slot, std::nullopt);
  }
  state_.awaited.note(slot.key);  // wakes consumers that are blocked on a deleted stream
  state_.note_removal(slot.hash);
  slot.present = false;
  slot.dirty = true;
  slot.emitted = false;
  slot.value.clear();
  if (slot.value.capacity() > kCapacityKept) {
    slot.value.shrink_to_fit();
  }
  slot.type = 0;
  slot.expiry_ms = 0;
  slot.end_ms = 0;
  slot.version = 0;
  state_.buffer.pending.note_change(slot);
  if (state_.fences.marks() && !planted(base::PlantedBug::kv_change_unmarked)) [[unlikely]] {
    state_.fences.mark_record_dirty(slot.key);
  }
}

}  // namespace ostraka::kv
