// The number of slots in a shard of a keyspace with slot partitioning.
#pragma once

#include "base/bytes.h"
#include "codec/cluster/position.h"

#include <cstdint>

namespace ostraka::codec {

// An empty bound is an end of the keyspace.
[[nodiscard]] inline std::uint64_t slots_between(base::ByteView lower, base::ByteView upper) {
  const auto slot_at = [](base::ByteView position, std::uint64_t if_empty) {
    return position.size() < kSlotBytes
               ? if_empty
               : (std::uint64_t{static_cast<unsigned char>(position[0])} << 8U) |
                     static_cast<unsigned char>(position[1]);
  };
  return slot_at(upper, kSlots) - slot_at(lower, 0);
}

}  // namespace ostraka::codec
