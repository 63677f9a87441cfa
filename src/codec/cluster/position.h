// The position of a key in its keyspace, which determines the key order and the key's shard.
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
// On a ring, a position is this many leading bytes of base::hash64(key), followed by the key.
inline constexpr std::size_t kRingHashBytes = 7;

// The hash tag: the text between the first '{' and the next '}', or the whole key if there is no
// such text. Only a keyspace with `split_tags` separates keys with the same tag.
[[nodiscard]] base::ByteView hash_tag_of(base::ByteView key);
// The Redis Cluster hash slot: CRC16 (XMODEM) of the tag, modulo 16,384.
[[nodiscard]] std::uint16_t slot_of(base::ByteView key);

// Appends the position of a key.
void append_position(std::string& out, model::Partition partition, base::ByteView key);
// The first position of a slot. Past the last slot it is "", which means the end.
[[nodiscard]] std::string slot_begin(std::uint32_t slot);
// The key at a position. Requires a position of that partitioning scheme.
[[nodiscard]] inline base::ByteView key_at(model::Partition partition, base::ByteView position) {
  return partition == model::Partition::slots  ? position.substr(kSlotBytes)
         : partition == model::Partition::ring ? position.substr(kRingHashBytes)
                                               : position;
}

// Whether both keys stay in one shard however a keyspace without `split_tags` is split. That
// requires the same slot or, with `range` partitioning, the same key or the same leading {tag}.
[[nodiscard]] bool are_colocated(model::Partition partition, base::ByteView a, base::ByteView b);
// The nearest split point at or before a position that does not separate colocated keys.
[[nodiscard]] base::ByteView split_point_before(model::Partition partition,
                                                base::ByteView position);

}  // namespace ostraka::codec
