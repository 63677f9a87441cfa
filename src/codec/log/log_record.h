// Encodes and decodes the batches and records of the write-ahead log. Format: docs/formats/wal.md.
//
// Readers accept any bytes: they never read beyond the view and never allocate by an unchecked
// length. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

inline constexpr std::size_t kLogSectorBytes = 512;
inline constexpr std::size_t kBatchHeaderBytes = 128;
inline constexpr std::uint16_t kLogFormatVersion = 1;

// The position of a batch in its stream. Positions sort in batch order.
struct BatchPosition {
  std::uint64_t generation = 0;
  std::uint32_t number = 0;
  friend auto operator<=>(const BatchPosition&, const BatchPosition&) = default;
};

enum class BatchKind : std::uint8_t { batch = 0, spare = 1 };

struct BatchHeader {
  BatchKind kind = BatchKind::batch;
  std::uint32_t stream = 0;
  std::uint64_t identity = 0;
  BatchPosition position;
  std::uint32_t meta_bytes = 0;
  std::uint64_t payload_bytes = 0;
  std::uint64_t previous_generation = 0;  // 0 = none
  std::uint32_t previous_batches = 0;
  std::uint32_t segment_sectors = 0;  // length of the segment's file
  BatchPosition durable_upto;         // generation 0 = nothing
  std::uint64_t floor = 0;
  std::uint64_t meta_checksum = 0;
  friend bool operator==(const BatchHeader&, const BatchHeader&) = default;

  // Including header and padding; a multiple of the sector size.
  [[nodiscard]] std::uint64_t total_bytes() const;
};

// The seed of all checksums of a batch. `generation` is 0 only for the planted bug that omits it.
[[nodiscard]] std::uint64_t batch_seed(std::uint64_t identity, std::uint32_t stream,
                                       std::uint64_t generation, std::uint32_t number);
[[nodiscard]] std::uint64_t payload_checksum(std::uint64_t identity,
                                             const protocol::EntryMeta& meta,
                                             base::ByteView payload);

// Overwrites the first kBatchHeaderBytes of `out`, which must be at least that long.
void put_batch_header(const BatchHeader& header, std::uint64_t seed, std::string& out);

// Whether seeds include the generation. `none` is only for a planted bug.
enum class Seeding : std::uint8_t { by_generation, none };
// Errors: malformed (not a header, or damaged), format_unknown (intact, but of a later version).
[[nodiscard]] base::Result<BatchHeader> read_batch_header(base::ByteView bytes,
                                                          Seeding seeding = Seeding::by_generation);

enum class LogRecordType : std::uint8_t { write = 1, reset = 2, compact = 3, copy = 4, state = 5 };

struct LogRecordEntry {
  protocol::EntryMeta meta;
  std::uint64_t checksum = 0;  // of the payload
  friend bool operator==(const LogRecordEntry&, const LogRecordEntry&) = default;
};

// One record. The type determines which fields are used.
struct LogRecord {
  LogRecordType type = LogRecordType::write;
  model::ShardId shard;
  std::optional<model::LogIndex> truncate_from;   // write
  std::optional<protocol::HardState> hard_state;  // write (optional), reset, state
  model::LogIndex start;                          // reset, compact, state
  model::Term start_term;                         // reset, compact, state
  std::vector<LogRecordEntry> entries;            // write, copy
  friend bool operator==(const LogRecord&, const LogRecord&) = default;
};

void put_log_record(const LogRecord& record, std::string& out);

// An upper bound on the encoded size, excluding payloads.
[[nodiscard]] std::size_t log_record_bytes_max(std::size_t entries);

// Iterates over the records of a meta block.
class LogRecordReader {
 public:
  explicit LogRecordReader(base::ByteView meta) : in_(meta) {}
  // Reads the next record into `record`, reusing its capacity. Returns false at the end. Errors:
  // malformed, format_unknown (a type of a later version).
  [[nodiscard]] base::Result<bool> next(LogRecord& record);

 private:
  void read_entries(LogRecord& record);
  base::Reader in_;
};

}  // namespace ostraka::codec
