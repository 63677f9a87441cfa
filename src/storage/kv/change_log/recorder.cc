#include "storage/kv/change_log/recorder.h"

#include "storage/kv/types/string/stored_string.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::Change;
using codec::ChangeKind;

// Fewer equal bytes between two differences cost less than another patch.
constexpr std::size_t kPatchGapBytes = 16;
constexpr base::ByteView kHllMagic = "HYLL";
constexpr std::size_t kHllHeaderBytes = 16;

bool is_recorded(const ShardState& state, model::KeyspaceId keyspace) {
  return state.records_changes() && state.change_log.find(keyspace) != nullptr;
}

// The part of [offset, offset + length) that the string has.
base::ByteView part_of(base::ByteView bytes, std::size_t offset, std::size_t length) {
  return bytes.substr(std::min(offset, bytes.size()), length);
}

}  // namespace

void KeyRecorder::begin(ShardState& state, const Slot& slot) {
  const model::KeyspaceId stored_as(versioned::get_u32_be(slot.key.data()));
  keyspace_ = state.keyspaces.logical_keyspace_of(stored_as);
  if (state.change_log.find(keyspace_) != nullptr) {
    state_ = &state;
    slot_ = &slot;
  }
}

base::ByteView KeyRecorder::key() const {
  return state_->meta.extent.key_at(base::ByteView(slot_->key).substr(versioned::kKeyPrefixBytes));
}

void KeyRecorder::set_old_string(Change& change, std::string& storage) {
  const base::Result<StoredString> string = StoredString::open(*state_, *slot_);
  if (string.has_value() && string->size() > codec::kChangeOldValueBytesMax) {
    change.is_old_value_omitted = true;
    return;
  }
  const base::Result<base::ByteView> old =
      string.has_value() ? string->read_all(storage) : std::unexpected(string.error());
  if (old.has_value()) {
    change.old_value = *old;
  } else {
    state_->change_log.fail(old.error());
  }
}

void KeyRecorder::record_removal(std::int64_t expiry_ms, bool is_expired) {
  Change change{.kind = ChangeKind::remove,
                .type = data_type_of(slot_->type),
                .old_expiry_ms = expiry_ms,
                .is_expired = is_expired};
  std::string storage;
  if (is_string(slot_->type)) {
    set_old_string(change, storage);
  }
  record(change);
}

void KeyRecorder::record_put(base::ByteView value, std::int64_t expiry_ms) {
  Change change{.new_value = value, .expiry_ms = expiry_ms};
  std::string storage;
  if (slot_->present && is_string(slot_->type) && !state_->expired(slot_->end_ms)) {
    set_old_string(change, storage);
    change.old_expiry_ms = slot_->expiry_ms;
  } else {
    remove();
  }
  record_string(change);
}

void KeyRecorder::record_string(Change put) {
  constexpr std::size_t kPiece = codec::kChangeStringBytesMax;
  const base::ByteView value = *put.new_value;
  put.new_value = value.substr(0, kPiece);
  record(put);
  for (std::size_t offset = kPiece; offset < value.size(); offset += kPiece) {
    record({.kind = ChangeKind::patch,
            .offset = offset,
            .old_value = base::ByteView(),
            .new_value = value.substr(offset, kPiece)});
  }
}

void KeyRecorder::record(Change change) {
  change.key = key();
  state_->change_log.limit_old_value(change);
  state_->change_log.append(keyspace_, change);
}

void KeyRecorder::defer(Change change) {
  // Each change of a pending entry repeats the names of its group and consumer, so one small
  // command could exhaust the memory. flush() then exceeds the entry's limit, which interrupts the
  // stream.
  if (deferred_.size() > kEntryChangeBytesMax) {
    return;
  }
  state_->change_log.limit_old_value(change);
  codec::append_change(deferred_, change, /*repeats_key=*/true);
}

void KeyRecorder::flush() {
  const std::string changes = std::exchange(deferred_, {});
  codec::ChangeReader reader(changes);
  Change change;
  for (bool repeats_key = false;; repeats_key = true) {
    const base::Result<bool> more = reader.next(change);
    if (!more.has_value()) {  // only a damaged element can be invalid
      state_->change_log.fail({base::ErrorCode::corruption, "element of a collection"});
    }
    if (!more.value_or(false)) {
      return;
    }
    change.key = key();
    state_->change_log.append(keyspace_, change, repeats_key);
  }
}

void StringEdit::begin(bool is_live, std::size_t new_bytes) {
  was_live_ = is_live;
  is_patched_ = new_bytes > codec::kChangePatchAboveBytes;
  if (is_live) {
    recorded_bytes_ = slot_.value.size();
    old_.assign(is_patched_ ? base::ByteView() : base::ByteView(slot_.value));
  } else if (is_patched_) {
    recorder_.put({}, 0);
  } else {
    recorder_.remove();
  }
}

void StringEdit::begin_patch(std::size_t offset, std::size_t length) {
  end_patch();
  patch_offset_ = offset;
  patch_bytes_ = length;
  old_.assign(part_of(base::ByteView(slot_.value).substr(0, recorded_bytes_), offset, length));
}

void StringEdit::end_patch() {
  const base::ByteView written =
      part_of(slot_.value, patch_offset_, std::exchange(patch_bytes_, 0));
  if (!written.empty() && written != old_) {
    recorder_.record({.kind = ChangeKind::patch,
                      .offset = patch_offset_,
                      .old_value = old_,
                      .new_value = written});
    recorded_bytes_ = std::max(recorded_bytes_, patch_offset_ + written.size());
  }
}

void StringEdit::finish_patches() {
  end_patch();
  if (slot_.value.size() > recorded_bytes_) {  // the last byte carries the padding
    begin_patch(slot_.value.size() - 1, 1);
    end_patch();
  }
}

void StringEdit::finish_whole() {
  if (was_live_ && old_.size() == slot_.value.size() &&
      old_.size() > codec::kChangePatchAboveBytes) {
    record_differences();
    return;
  }
  const std::int64_t expiry_ms = was_live_ ? slot_.expiry_ms : 0;
  recorder_.record_string(
      {.old_value = was_live_ ? std::optional<base::ByteView>(old_) : std::nullopt,
       .new_value = slot_.value,
       .old_expiry_ms = expiry_ms,
       .expiry_ms = expiry_ms});
}

// PFADD changes a few bytes of a dense HyperLogLog, which has 12 KB.
void StringEdit::record_differences() {
  const base::ByteView before = old_;
  const base::ByteView after = slot_.value;
  // A Redis replica caches its PFCOUNT in the header, which must therefore be overwritten even if
  // it has not changed here. Otherwise the replica would keep returning the old count.
  const std::size_t header_bytes = after.starts_with(kHllMagic) ? kHllHeaderBytes : 0;
  if (header_bytes > 0 && before != after) {
    recorder_.record({.kind = ChangeKind::patch,
                      .old_value = before.substr(0, header_bytes),
                      .new_value = after.substr(0, header_bytes)});
  }
  for (std::size_t first = header_bytes; first < after.size(); ++first) {
    if (before[first] == after[first]) {
      continue;
    }
    std::size_t last = first;
    for (std::size_t i = first; i < after.size() && i - last <= kPatchGapBytes; ++i) {
      last = before[i] != after[i] ? i : last;
    }
    recorder_.record({.kind = ChangeKind::patch,
                      .offset = first,
                      .old_value = before.substr(first, last + 1 - first),
                      .new_value = after.substr(first, last + 1 - first)});
    first = last;
  }
}

void record_flush(ShardState& state, model::KeyspaceId keyspace) {
  if (!is_recorded(state, keyspace)) {
    return;
  }
  Change flush{.kind = ChangeKind::flush};
  if (const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds()) {
    flush.key = bounds->lower;
    flush.name = bounds->upper;
    flush.offset = static_cast<std::uint64_t>(bounds->partition);
  }
  state.change_log.append(keyspace, flush);
}

void record_swap(ShardState& state, model::KeyspaceId keyspace, model::KeyspaceId other) {
  for (const auto& [own, with] : {std::pair(keyspace, other), std::pair(other, keyspace)}) {
    if (is_recorded(state, own)) {
      state.change_log.append(own, {.kind = ChangeKind::swap, .offset = with.value()});
    }
  }
}

}  // namespace ostraka::kv
