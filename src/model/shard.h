// Keyspace partitioning and shard bounds. Values only.
//
// A key's position orders the keyspace and determines the key's shard. With `slots` it is the slot
// (u16, big-endian) followed by the key; with `range` it is the key itself
// (codec/cluster/position.h). A shard holds the positions in [lower, upper).
#pragma once

#include "model/ids.h"
#include "model/sites.h"

#include <cstdint>
#include <string>

namespace ostraka::model {

// The values are stored; never reuse one.
enum class Partition : std::uint8_t {
  unsharded = 0,  // stored in the meta shard: databases 0 to 15
  range = 1,      // ordered by key
  slots = 2,      // 16,384 slots by CRC16 with {tags}, as Redis Cluster counts them
  ring = 3,       // a leaderless keyspace's hash ring, without shards; never stored
};

// The order in which a keyspace returns the members of small hashes and sets.
enum class MemberOrder : std::uint8_t {
  storage = 0,  // as stored: bytewise or by hash
  redis = 1,    // hash fields in insertion order, sets of integers in numeric order
};

// The meta shard is on every member and holds the unsharded databases and the directory. Its
// membership is the cluster's membership.
inline constexpr ShardId kMetaShard{1};

// Keyspaces with IDs in this range are sharded; all others are in the meta shard.
inline constexpr KeyspaceId kPartitionedFirst{0x0001'0000U};
inline constexpr KeyspaceId kPartitionedEnd{0xffff'0000U};
// The keyspace in which the meta shard stores the directory (model/directory.h).
inline constexpr KeyspaceId kDirectoryKeyspace{0xffff'0002U};
// The keyspace in which the meta shard stores the libraries of FUNCTION LOAD.
inline constexpr KeyspaceId kFunctionKeyspace{0xffff'0004U};
// The keyspace in which the meta shard stores the progress of replication from other clusters.
inline constexpr KeyspaceId kStandbyKeyspace{0xffff'0040U};

[[nodiscard]] constexpr bool is_partitioned(KeyspaceId keyspace) {
  return keyspace >= kPartitionedFirst && keyspace < kPartitionedEnd;
}

// A shard's key range. The shard's own log is authoritative; the directory has a copy.
struct ShardBounds {
  KeyspaceId keyspace;
  Partition partition = Partition::range;
  std::string lower;         // position, inclusive; empty: unbounded
  std::string upper;         // position, exclusive; empty: unbounded
  Epoch epoch{1};            // increases with each change
  bool splits_tags = false;  // a split may separate the keys of one slot or hash tag
  LocalSite site = {};       // of a multi-leader keyspace
  MemberOrder member_order = MemberOrder::storage;
  friend bool operator==(const ShardBounds&, const ShardBounds&) = default;

  [[nodiscard]] bool holds(std::string_view position) const {
    return position >= lower && (upper.empty() || position < upper);
  }
};

[[nodiscard]] inline bool overlap(const ShardBounds& a, const ShardBounds& b) {
  return a.keyspace == b.keyspace && (b.upper.empty() || a.lower < b.upper) &&
         (a.upper.empty() || b.lower < a.upper);
}

// The freeze of a shard that is to be merged into its left neighbour. A frozen shard serves no
// keys. The freeze is an entry of its own log, and only another entry there can lift it.
struct ShardFreeze {
  ShardId left;
  Epoch left_epoch{1};  // the left shard's expected epoch; any other voids the merge
  LogIndex at;          // in the frozen shard's log
  // The left shard owns the keys on this node, so the freeze can no longer be lifted.
  bool absorbed = false;
  friend bool operator==(const ShardFreeze&, const ShardFreeze&) = default;
};

}  // namespace ostraka::model
