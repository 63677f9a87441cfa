// How operations describe their writes to the change log (codec/changes/change.h).
//
// LiveKeys::remove() and Collection record their own changes. Any other code that changes a slot
// calls one of these functions, because LiveKeys::written() no longer sees the old value.
//
// Without a stream, and in a dry run, each call costs one comparison. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/changes/change.h"
#include "model/ids.h"
#include "storage/kv/state/pending.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/string/string_form.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv {

// Records the changes of one key. It is off if the key's keyspace has no stream.
class KeyRecorder {
 public:
  KeyRecorder() = default;
  // The slot outlives the recorder.
  KeyRecorder(ShardState& state, const Slot& slot) {
    if (state.records_changes()) [[unlikely]] {
      begin(state, slot);
    }
  }

  [[nodiscard]] bool is_on() const { return state_ != nullptr; }
  // Requires is_on().
  [[nodiscard]] base::ByteView key() const;

  // Call these before the slot changes.
  // The slot's value, if it has one, is deleted.
  void remove() {
    if (is_on() && slot_->present) {
      record_removal(slot_->expiry_ms, state_->expired(slot_->end_ms));
    }
  }
  // The slot, whatever it holds, becomes this string.
  void put(base::ByteView value, std::int64_t expiry_ms) {
    if (is_on()) {
      record_put(value, expiry_ms);
    }
  }
  void set_expiry(std::int64_t expiry_ms) {
    if (is_on() && expiry_ms != slot_->expiry_ms) {
      record({.kind = codec::ChangeKind::key_expiry,
              .type = data_type_of(slot_->type),
              .old_expiry_ms = slot_->expiry_ms,
              .expiry_ms = expiry_ms});
    }
  }

  // The functions below require is_on().
  // The slot's value is deleted, even if the slot is not yet marked as present.
  void record_removal(std::int64_t expiry_ms, bool is_expired);
  // Records a `put`, in pieces if its value is too long.
  void record_string(codec::Change put);
  // Sets the change's key and appends it to the log.
  void record(codec::Change change);
  // Keeps the change until flush(). An edit of a collection may be abandoned, and the removal of a
  // value that it replaces must come first.
  void defer(codec::Change change);
  void flush();
  void drop_deferred() { deferred_.clear(); }

 private:
  void begin(ShardState& state, const Slot& slot);
  void record_put(base::ByteView value, std::int64_t expiry_ms);
  // Makes the slot's string the old value of the change. It may point into `storage`.
  void set_old_string(codec::Change& change, std::string& storage);

  ShardState* state_ = nullptr;
  const Slot* slot_ = nullptr;
  model::KeyspaceId keyspace_;
  std::string deferred_;  // encoded, without keys
};

// Records an edit of a plain string in place. Unless the result is short, the cost depends only on
// the bytes written.
class StringEdit {
 public:
  // Call before the slot changes, and only if an absent or expired key will be written. `new_bytes`
  // is the string's final size; 0 if it is unknown, which copies the old value.
  StringEdit(ShardState& state, const Slot& slot, std::size_t new_bytes)
      : recorder_(state, slot), slot_(slot) {
    if (recorder_.is_on()) {
      begin(slot.present && !state.expired(slot.end_ms), new_bytes);
    }
  }

  // Call before these bytes are written. Growth by zero bytes needs no call.
  void will_write(std::size_t offset, std::size_t length) {
    if (recorder_.is_on() && is_patched_) {
      begin_patch(offset, length);
    }
  }
  // Call before LiveKeys::written(). The key keeps its expiry, or has none if it is new.
  void finish() {
    if (recorder_.is_on()) {
      is_patched_ ? finish_patches() : finish_whole();
    }
  }

 private:
  void begin(bool is_live, std::size_t new_bytes);
  void begin_patch(std::size_t offset, std::size_t length);
  void end_patch();
  void finish_patches();
  void finish_whole();
  void record_differences();

  KeyRecorder recorder_;
  const Slot& slot_;
  bool was_live_ = false;
  bool is_patched_ = false;
  std::size_t recorded_bytes_ = 0;  // the string's size after the recorded changes
  std::size_t patch_offset_ = 0;
  std::size_t patch_bytes_ = 0;
  std::string old_;  // the whole old value, or the bytes that the current patch overwrites
};

void record_flush(ShardState& state, model::KeyspaceId keyspace);
void record_swap(ShardState& state, model::KeyspaceId keyspace, model::KeyspaceId other);

}  // namespace ostraka::kv
