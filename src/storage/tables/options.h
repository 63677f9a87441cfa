// The settings of shared storage on one node, with the trade-off behind each default.
#pragma once

#include "base/time.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::tables {

struct Options {
  // Larger: the index is smaller, and a cold read transfers and caches more that it does not need.
  std::size_t block_bytes = std::size_t{32} << 10;
  // A table is built in memory, and is uploaded with one request up to 16 MiB.
  std::size_t table_bytes = std::size_t{15} << 20;
  // One request of a scan. Higher: faster scans, which displace more of the cache.
  std::size_t read_ahead_bytes = std::size_t{1} << 20;

  // A shard is flushed when this much has been written to it, or this long after the first write.
  // Higher: fewer requests and compactions, and a new replica copies more from its leader.
  std::uint64_t flush_bytes = std::uint64_t{16} << 20;
  base::Duration flush_after = base::Duration::seconds(30);
  // Writes to a keyspace are refused while the node has this much of it that is not flushed.
  std::uint64_t backlog_bytes = std::uint64_t{1} << 30;
  // A compaction starts above this many runs. Higher: less is rewritten, and scans read more.
  std::size_t runs_max = 6;
  // A compaction commits its progress after writing this much, so that flushes can run in between.
  std::uint64_t compaction_step_bytes = std::uint64_t{128} << 20;
  // An unused table is deleted in the second round that finds it. Each round lists the store.
  base::Duration collect_every = base::Duration::seconds(120);

  std::size_t memory_cache_bytes = std::size_t{128} << 20;
  std::uint64_t disk_cache_bytes = std::uint64_t{4} << 30;
};

// Executor lanes.
inline constexpr unsigned kFirstJobLane = 64;
inline constexpr unsigned kJobLanes = 3;
inline constexpr unsigned kCollectorLane = 67;
inline constexpr unsigned kProbeLane = 68;
inline constexpr unsigned kAddStoreLane = 69;
inline constexpr unsigned kOldCacheLane = 71;
inline constexpr unsigned kFirstDiskLane = 72;
inline constexpr unsigned kDiskLanes = 8;
inline constexpr unsigned kFirstStoreLane = 80;
inline constexpr unsigned kStoreLanes = 32;

}  // namespace ostraka::tables
