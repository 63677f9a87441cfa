// One layer of buffered key writes, with one slot per key. Several writes to a key become one
// engine write, and later commands and reads see earlier writes.
//
// Slots and their strings are reused after clear(), but an unusually large batch frees its memory.
// References to slots stay valid until clear(). Threads: none.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv {

struct Slot {
  std::string key;    // stored key
  std::string value;  // user value; meaningful while present
  std::int64_t expiry_ms = 0;
  std::int64_t end_ms = 0;    // Lifetime::end_ms when read or last written
  std::uint64_t version = 0;  // log index of the last write
  std::uint8_t type = 0;      // codec::DataType
  bool present = false;       // a record exists; it may have expired
  bool dirty = false;         // differs from the engine
  bool emitted = false;       // the current content is in a batch not yet written
  bool is_cold = false;       // unlikely to be read, so writing it does not fill the record cache
  // What the engine holds, or will hold once the batch is written. Unknown after a blind write.
  bool stored_known = false;
  bool stored_present = false;
  std::int64_t stored_due_ms = 0;  // 0: no expiry index entry to remove
  std::uint64_t hash = 0;          // of the key
  std::size_t counted_bytes = 0;   // in Pending::bytes()
  std::uint64_t entry = 0;         // the last entry that changed it
  std::size_t entry_bytes = 0;     // in Pending::entry_bytes()
  std::size_t value_bytes = 0;     // of `value` when read or last written; meaningful while present

  void reset();
};

class Pending {
 public:
  // Null when there is no slot for this key. `hash` is base::hash64(stored_key).
  [[nodiscard]] const Slot* find(base::ByteView stored_key, std::uint64_t hash) const;
  [[nodiscard]] Slot* find(base::ByteView stored_key, std::uint64_t hash);
  // Requires that find() returned null.
  Slot& add(base::ByteView stored_key, std::uint64_t hash);
  // As add(), for a key whose last write is in flight. The new slot starts with that write's
  // content, which the engine will hold.
  Slot& add_over_in_flight(const Slot& leaving);
  // Updates the byte counts after the slot's value has changed.
  void note_change(Slot& slot);

  // Starts counting the bytes that one entry writes.
  void begin_entry();
  // Bytes of the values that the entry has changed so far. Depends only on the state and the entry.
  [[nodiscard]] std::size_t entry_bytes() const { return entry_bytes_; }
  // Adds back bytes counted before a nested begin_entry(), which gave part of an entry its own
  // limit.
  void add_entry_bytes(std::size_t bytes) { entry_bytes_ += bytes; }
  // Adds `bytes` to entry_bytes(), unless the entry has already counted this row of a string.
  void count_row(base::ByteView row, std::size_t bytes);
  // Memory in use.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] Slot& operator[](std::size_t i) { return *slots_[i]; }
  // The dirty slots in [lower, upper), unordered; an empty upper means the end. If several layers
  // have a key, the first layer wins.
  static void visible(std::initializer_list<const Pending*> layers, base::ByteView lower,
                      base::ByteView upper, std::vector<const Slot*>& out);
  void clear();

 private:
  // Appends this layer's dirty slots in the range, unordered.
  void collect(base::ByteView lower, base::ByteView upper, std::vector<const Slot*>& out) const;
  void insert(std::uint32_t index);
  void grow();

  std::vector<std::unique_ptr<Slot>> slots_;  // the first size_ are in use
  std::size_t size_ = 0;
  // Open addressing: 0 is free, otherwise the slot index + 1. Allocated with the first slot.
  std::vector<std::uint32_t> table_;
  std::size_t bytes_ = 0;
  std::uint64_t entry_ = 0;
  std::size_t entry_bytes_ = 0;
  std::set<std::string> entry_rows_;  // counted by count_row()
};

}  // namespace ostraka::kv
