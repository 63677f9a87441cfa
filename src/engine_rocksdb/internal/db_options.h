// RocksDB's options for this product: small machine, no log of its own, atomic flush.
#pragma once

#include "base/time.h"
#include "engine_rocksdb/internal/database.h"

#include <rocksdb/options.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace ostraka::engine_rocksdb {

inline constexpr int kWriteBuffers = 5;
// Level 0 is merged with all of the next level: not before it is worth it. Reads skip most of its
// files by their filters, and when few writes come there are fewer (CompactionTuner).
inline constexpr int kLevel0Files = 8;
inline constexpr int kLevel0FilesIdle = 2;
inline constexpr int kLevel0FilesSmall = 20;  // when they are tiny
// Values from here on lie beside the tables (CompactionTuner).
inline constexpr std::uint64_t kBlobBytesMin = std::uint64_t{64} << 10;
[[nodiscard]] constexpr bool has_blobs(port::Family family) {
  return family == port::Family::data || family == port::Family::history;
}

// Of flushes and merges together, bytes a second.
inline constexpr std::int64_t kBackgroundRateMin = std::int64_t{32} << 20;
inline constexpr std::int64_t kBackgroundRateMax = std::int64_t{4} << 30;
// For an engine that took `written_bytes` in `time`.
[[nodiscard]] std::int64_t background_rate(std::size_t written_bytes, base::Duration time);

// `merges`: false after damage was found (Listener).
[[nodiscard]] rocksdb::Options make_options(const Location& location, const Options& options,
                                            std::shared_ptr<Listener> listener,
                                            std::shared_ptr<RateLimit> pace, bool compacts);
[[nodiscard]] rocksdb::ColumnFamilyOptions family_options(const rocksdb::Options& options,
                                                          port::Family family);

// Without RocksDB's log, and failing instead of waiting: the reactor must not sleep in a stall.
[[nodiscard]] const rocksdb::WriteOptions& write_options();

}  // namespace ostraka::engine_rocksdb
