// Reads batches from segment files with arbitrary content.
//
// Every length is checked against the file, and nothing is valid without its checksum.
// Threads: one at a time per file.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/log/log_record.h"
#include "port/file_system.h"
#include "storage/wal/internal/segment.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::wal {

enum class BatchState : std::uint8_t {
  valid,
  none,    // no header of this stream at this offset
  torn,    // a valid header with invalid content
  beyond,  // a valid header, but the file ends before its content
};

// A batch in memory; reused for the next batch.
struct LoadedBatch {
  codec::BatchHeader header;
  std::string bytes;                      // the whole batch
  std::vector<codec::LogRecord> records;  // when valid
};

struct SegmentSource {
  port::File& file;
  std::string path;
  std::uint64_t bytes = 0;
};

// Reads the batch at `offset`. Errors: io_error; identity_mismatch (an intact header of another
// directory or stream); format_unknown (intact, of a later version).
[[nodiscard]] base::Result<BatchState> load_batch(const SegmentSource& source,
                                                  const StreamFormat& format, std::uint64_t offset,
                                                  LoadedBatch& batch);

// What intact headers claim, wherever they are in the file.
struct Evidence {
  codec::BatchPosition durable_upto;
  std::uint64_t generation_max = 0;

  void take(const codec::BatchHeader& header);
};

// Examines every sector from `offset` to the end of the file.
[[nodiscard]] base::Status scan_evidence(const SegmentSource& source, const StreamFormat& format,
                                         std::uint64_t offset, Evidence& evidence);

}  // namespace ostraka::wal
