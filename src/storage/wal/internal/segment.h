// Segment files, which the reactor shares with its jobs.
#pragma once

#include "base/planted_bug.h"
#include "codec/log/log_record.h"
#include "port/file_system.h"
#include "storage/wal/wal.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::wal {

// What every checksum and header of a stream depends on.
struct StreamFormat {
  std::uint64_t identity = 0;
  std::uint32_t stream = 0;

  [[nodiscard]] codec::Seeding seeding() const {
    return planted(base::PlantedBug::wal_no_generation) ? codec::Seeding::none
                                                        : codec::Seeding::by_generation;
  }
  [[nodiscard]] std::uint64_t seed(codec::BatchPosition position) const {
    return codec::batch_seed(identity, stream,
                             planted(base::PlantedBug::wal_no_generation) ? 0 : position.generation,
                             position.number);
  }
};

// One file. Shared, because jobs in flight may hold it after the stream has released it.
struct SegmentFile {
  std::string path;
  std::uint64_t bytes = 0;
  std::unique_ptr<port::File> writer;  // for the stream's writes; null if read-only
  std::unique_ptr<port::File> reader;  // used only on the read lane; opened on first use
  std::uint32_t readers = 0;           // read jobs in flight; accessed by the reactor only
};

// A segment of the chain. Writes go to the last segment.
struct Segment {
  std::shared_ptr<SegmentFile> file;
  std::uint64_t generation = 0;
  std::uint64_t previous_generation = 0;
  std::uint32_t previous_batches = 0;
  std::uint32_t batches = 0;
  std::uint64_t end = 0;  // where the next batch goes

  // Space kept for hard states, floors and compactions when no new segment is available.
  [[nodiscard]] std::uint64_t reserve() const {
    constexpr std::uint64_t kReserveMax = 64U << 10;
    return std::min(kReserveMax, file->bytes / 16);
  }
};

}  // namespace ostraka::wal
