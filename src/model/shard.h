// How a keyspace is cut into shards. Values only.
//
// The *position* of a key orders a keyspace and says which shard has the key: of `slots` the slot
// (u16, big-endian) and then the key, of `range` the key itself (codec/cluster/position.h). A shard
// holds the positions of [lower, upper).
#pragma once

#include "model/ids.h"

#include <cstdint>
#include <string>

namespace ostraka::model {

// Numbers are stored: never re-used.
enum class Partition : std::uint8_t {
  unsharded = 0,  // one shard for ever, together with others of this kind: databases 0 to 15
  range = 1,      // ordered by key
  slots = 2,      // 16,384 slots by CRC16 with {tags}, as Redis Cluster counts them
  ring = 3,       // of a leaderless keyspace, which has no shards: by a hash. In no record
};

// The shard that every member of the cluster has: databases 0 to 15 and the directory. Its members
// are the members of the cluster.
inline constexpr ShardId kMetaShard{1};

// Keyspaces of these identifiers are cut into shards; all others lie in the home shard.
inline constexpr KeyspaceId kPartitionedFirst{0x0001'0000U};
inline constexpr KeyspaceId kPartitionedEnd{0xffff'0000U};
// Where the home shard keeps the directory (model/directory.h).
inline constexpr KeyspaceId kDirectoryKeyspace{0xffff'0002U};

[[nodiscard]] constexpr bool is_partitioned(KeyspaceId keyspace) {
  return keyspace >= kPartitionedFirst && keyspace < kPartitionedEnd;
}

// What a shard holds. The shard's own log is the truth about it; the directory has a copy.
struct ShardBounds {
  KeyspaceId keyspace;
  Partition partition = Partition::range;
  std::string lower;  // position, inclusive; empty: from the first one
  std::string upper;  // position, exclusive; empty: to the last one
  Epoch epoch{1};     // one more with each change
  friend bool operator==(const ShardBounds&, const ShardBounds&) = default;

  [[nodiscard]] bool holds(std::string_view position) const {
    return position >= lower && (upper.empty() || position < upper);
  }
};

[[nodiscard]] inline bool overlap(const ShardBounds& a, const ShardBounds& b) {
  return a.keyspace == b.keyspace && (b.upper.empty() || a.lower < b.upper) &&
         (a.upper.empty() || b.lower < a.upper);
}

// A shard that is to be merged into its left neighbour answers nobody from here on: its log says
// so, and its log alone can take it back.
struct ShardFreeze {
  ShardId left;
  Epoch left_epoch{
      1};       // of the left one's bounds, as judged: when it is another one, nobody merges
  LogIndex at;  // in the frozen shard's log
  // The keys are the left one's, on this node: nobody may take it back.
  bool absorbed = false;
  friend bool operator==(const ShardFreeze&, const ShardFreeze&) = default;
};

}  // namespace ostraka::model
