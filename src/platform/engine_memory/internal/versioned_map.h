// The memory engine's multi-version maps: per family, an ordered map from a key to its values by
// sequence number, so that a snapshot is a single number.
//
// Every write batch gets one sequence number. A value is visible at sequence s if it is the newest
// with a number <= s. Values that no live snapshot can see are dropped when their key is written
// again, or by prune(). Not synchronised: the owner holds a mutex.
#pragma once

#include "base/bytes.h"
#include "platform/engine_memory/internal/batch.h"
#include "port/engine.h"

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::engine_memory {

using Sequence = std::uint64_t;
// Shared with iterators, so that a value survives an overwrite of its key. Null is a tombstone.
using ValuePtr = std::shared_ptr<const std::string>;

class VersionedMap {
 public:
  struct Cell {
    Sequence sequence;
    ValuePtr value;
  };
  using Cells = std::vector<Cell>;  // in sequence order
  using Map = std::map<std::string, Cells, std::less<>>;

  [[nodiscard]] Sequence sequence() const { return sequence_; }
  // Applies all operations, in order, under the next sequence number.
  void apply(const Batch& batch);
  // Puts one pair without history, for loading an image. Faster if keys ascend.
  void load(port::Family family, base::ByteView key, base::ByteView value);

  [[nodiscard]] const Map& map(port::Family family) const {
    return families_[static_cast<std::size_t>(family)];
  }
  // The value visible at `at`, or null.
  [[nodiscard]] static const ValuePtr* visible(const Cells& cells, Sequence at);
  [[nodiscard]] ValuePtr find(port::Family family, base::ByteView key, Sequence at) const;

  // Keeps the values visible at the current (or an already retained) sequence number until
  // release() is called with that number.
  Sequence retain() { return retain_at(sequence_); }
  Sequence retain_at(Sequence sequence);
  void release(Sequence sequence);

  // Drops all values that no snapshot can see.
  void prune();
  [[nodiscard]] std::uint64_t keys() const;

 private:
  void put(std::size_t family, base::ByteView key, ValuePtr value);
  void remove_range(std::size_t family, base::ByteView lower, base::ByteView upper);
  // Returns true if no cell is left, so the key can be erased.
  [[nodiscard]] bool drop_unseen(Cells& cells) const;

  std::array<Map, port::kFamilyCount> families_;
  // At least the keys with an old value or a tombstone, so that prune() need not visit the others.
  std::array<std::set<std::string>, port::kFamilyCount> with_history_;
  std::multiset<Sequence> retained_;
  Sequence sequence_ = 1;
};

}  // namespace ostraka::engine_memory
