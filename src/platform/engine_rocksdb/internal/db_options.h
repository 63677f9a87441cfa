// The RocksDB options: tuned for small machines, with no WAL and with atomic flush.
#pragma once

#include "base/time.h"
#include "platform/engine_rocksdb/internal/database.h"

#include <rocksdb/options.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace ostraka::engine_rocksdb {

inline constexpr int kWriteBuffers = 5;
// Level 0 is compacted with the whole next level, so compaction starts late. Bloom filters let
// reads skip most of its files, and the trigger is lower under a light load (CompactionTuner).
inline constexpr int kLevel0Files = 8;
inline constexpr int kLevel0FilesIdle = 2;
inline constexpr int kLevel0FilesSmall = 20;  // if the files are tiny
// Values of at least this size go to blob files (CompactionTuner).
inline constexpr std::uint64_t kBlobBytesMin = std::uint64_t{64} << 10;
[[nodiscard]] constexpr bool has_blobs(port::Family family) {
  return family == port::Family::data || family == port::Family::history;
}

// Obsolete tables wait for their deletion while they are at most this share of all tables. RocksDB
// counts the obsolete tables in that total, so a share of 1 would be no limit.
inline constexpr double kTrashShareMax = 0.5;

// The combined rate of flushes and compactions, in bytes per second.
inline constexpr std::int64_t kBackgroundRateMin = std::int64_t{32} << 20;
inline constexpr std::int64_t kBackgroundRateMax = std::int64_t{4} << 30;
// The rate for an engine that received `written_bytes` in `time`.
[[nodiscard]] std::int64_t background_rate(std::size_t written_bytes, base::Duration time);

// `compacts` is false after damage was found (Listener).
[[nodiscard]] rocksdb::Options make_options(const Location& location, const Options& options,
                                            std::shared_ptr<Listener> listener,
                                            std::shared_ptr<RateLimit> pace, bool compacts);
[[nodiscard]] rocksdb::ColumnFamilyOptions family_options(const rocksdb::Options& options,
                                                          port::Family family);

// No WAL, and fail instead of waiting, because the reactor must not block in a write stall.
[[nodiscard]] const rocksdb::WriteOptions& write_options();

}  // namespace ostraka::engine_rocksdb
