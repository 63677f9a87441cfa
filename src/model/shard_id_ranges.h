// The range of a shard's ID names its replication engine and its kind of storage, so that a node
// can open a replica before it has read the directory. Values only. Format:
// docs/formats/directory.md.
#pragma once

#include "model/ids.h"

#include <cstdint>

namespace ostraka::model {

// Range 0 uses the cluster's consensus engine, and range 1 primary-backup replication. Range 1 + N
// uses consensus engine number N (protocol/engines), from cluster version 5 on.
inline constexpr std::uint64_t kShardIdsPerRange = 1'000'000'000;
inline constexpr std::uint8_t kEngineNumberMax = 3;
inline constexpr ShardId kFirstPrimaryBackupShard{kShardIdsPerRange};
// A shard with shared storage is this many ranges above a local one with the same engine.
inline constexpr std::uint64_t kSharedStorageRanges = 10;

[[nodiscard]] constexpr ShardId with_shared_storage(ShardId shard) {
  return ShardId(shard.value() + (kSharedStorageRanges * kShardIdsPerRange));
}

[[nodiscard]] constexpr bool has_shared_storage(ShardId shard) {
  return shard.value() / kShardIdsPerRange / kSharedStorageRanges == 1;
}

// The ID without the offset of its range, as Directory::next_shard counts it.
[[nodiscard]] constexpr ShardId shard_number_of(ShardId shard) {
  return ShardId(shard.value() % kShardIdsPerRange);
}

// The ID of shard number `number` in the range of `other`, which is its parent or predecessor.
[[nodiscard]] constexpr ShardId in_range_of(ShardId other, ShardId number) {
  return ShardId(other.value() - shard_number_of(other).value() + number.value());
}

// `engine` 0 is the cluster's engine.
[[nodiscard]] constexpr ShardId with_engine(ShardId number, std::uint8_t engine) {
  return ShardId(number.value() + (engine == 0 ? 0 : (engine + 1U) * kShardIdsPerRange));
}

// The consensus engine that the shard's keyspace has chosen; 0 if it has chosen none.
[[nodiscard]] constexpr std::uint8_t chosen_engine_of(ShardId shard) {
  const std::uint64_t range =
      (shard.value() / kShardIdsPerRange) - (has_shared_storage(shard) ? kSharedStorageRanges : 0);
  return range >= 2 && range <= kEngineNumberMax + 1U ? static_cast<std::uint8_t>(range - 1) : 0;
}

}  // namespace ostraka::model
