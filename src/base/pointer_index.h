// Finds an object by its numeric identifier, for lookups that every message makes.
//
// The slots lie in one array (open addressing with linear probing), so a lookup usually misses the
// processor's cache once. With a thousand shards, std::map misses it about ten times and
// std::unordered_map three times. The index cannot be iterated, so its order affects nothing.
//
// It does not own the objects, and never shrinks. Identifiers are not chosen by clients.
// Threads: one.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::base {

template <typename T>
class PointerIndex {
 public:
  // Null if `id` is absent.
  [[nodiscard]] T* find(std::uint64_t id) const { return slots_[position_of(id)].object; }

  // Adds or replaces. The object must stay at its address until erase().
  void insert(std::uint64_t id, T& object) {
    if ((size_ + 1) * 2 > slots_.size()) {
      grow();
    }
    Slot& slot = slots_[position_of(id)];
    size_ += slot.object == nullptr ? 1 : 0;
    slot = {.id = id, .object = &object};
  }

  // Does nothing if `id` is absent.
  void erase(std::uint64_t id) {
    std::size_t at = position_of(id);
    if (std::exchange(slots_[at].object, nullptr) == nullptr) {
      return;
    }
    --size_;
    // The gap would hide the slots that probed past it, so they are placed again.
    for (at = next(at); slots_[at].object != nullptr; at = next(at)) {
      const Slot moved = std::exchange(slots_[at], {});
      slots_[position_of(moved.id)] = moved;
    }
  }

 private:
  struct Slot {
    std::uint64_t id = 0;
    T* object = nullptr;  // null: the slot is free
  };
  static constexpr std::size_t kSlotsMin = 8;

  [[nodiscard]] std::size_t next(std::size_t at) const { return (at + 1) & (slots_.size() - 1); }

  // The slot of `id`, or the free slot that it would take. At least half of the slots are free.
  [[nodiscard]] std::size_t position_of(std::uint64_t id) const {
    // Fibonacci hashing (Knuth, TAOCP 6.4) spreads consecutive identifiers evenly.
    constexpr std::uint64_t kGoldenRatio = 0x9E37'79B9'7F4A'7C15;
    std::size_t at = (id * kGoldenRatio) >> (64 - std::countr_zero(slots_.size()));
    while (slots_[at].object != nullptr && slots_[at].id != id) {
      at = next(at);
    }
    return at;
  }

  void grow() {
    for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(slots_.size() * 2))) {
      if (slot.object != nullptr) {
        slots_[position_of(slot.id)] = slot;
      }
    }
  }

  std::vector<Slot> slots_ = std::vector<Slot>(kSlotsMin);  // the size is a power of two
  std::size_t size_ = 0;
};

}  // namespace ostraka::base
