// Where a key stands in its keyspace: what orders the keys and says which shard has one.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/shard.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {

inline constexpr std::uint32_t kSlots = 16'384;
inline constexpr std::size_t kSlotBytes = 2;
// On a ring a position is so many of the highest bytes of base::hash64(key), and then the key.
inline constexpr std::size_t kRingHashBytes = 7;

// What is between the first '{' and the first '}' behind it, when that is not empty; else the whole
// key. Keys with the same tag are never separated.
[[nodiscard]] base::ByteView hash_tag_of(base::ByteView key);
// As Redis Cluster counts: CRC16 (XMODEM) of the tag, modulo 16,384.
[[nodiscard]] std::uint16_t slot_of(base::ByteView key);

// Appends the position of a key.
void append_position(std::string& out, model::Partition partition, base::ByteView key);
// The first position of a slot; behind the last one "": to the end.
[[nodiscard]] std::string slot_begin(std::uint32_t slot);
// The key at a position. Requires a position of that partition.
[[nodiscard]] inline base::ByteView key_at(model::Partition partition, base::ByteView position) {
  return partition == model::Partition::slots  ? position.substr(kSlotBytes)
         : partition == model::Partition::ring ? position.substr(kRingHashBytes)
                                               : position;
}

// Whether a write to both keys is atomic wherever the keyspace is cut: the same slot; of `range`
// the same key, or both begin with the same {tag}.
[[nodiscard]] bool are_colocated(model::Partition partition, base::ByteView a, base::ByteView b);
// The nearest place at or before a position where a cut parts no such keys.
[[nodiscard]] base::ByteView split_point_before(model::Partition partition,
                                                base::ByteView position);

}  // namespace ostraka::codec
