// Assembles records and payloads into one batch, as the buffers of one vectored write.
//
// Small payloads are copied together; large payloads are written in place. All buffers are reused.
// Threads: the reactor builds the batch; the job only reads pieces().
#pragma once

#include "base/bytes.h"
#include "codec/log/log_record.h"
#include "port/log_store.h"
#include "storage/wal/internal/segment.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::wal {

class BatchBuilder {
 public:
  void start();
  // Fills `record.entries` with the metadata and checksums of `entries`, and appends the payloads.
  void add(const StreamFormat& format, codec::LogRecord& record,
           std::span<const port::LogEntry> entries);
  void add(const codec::LogRecord& record);
  // The offset of the next entry's payload from the start of the batch.
  [[nodiscard]] std::uint64_t payload_offset() const {
    return codec::kBatchHeaderBytes + payload_bytes_;
  }
  // An upper bound on the batch's size so far, including padding.
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] bool has_records() const { return !meta_.empty(); }
  // Completes sizes and checksums of `header`; returns the length of the batch.
  std::uint64_t finish(const StreamFormat& format, codec::BatchHeader& header);
  [[nodiscard]] std::span<const base::ByteView> pieces() const { return pieces_; }
  // Releases the payloads.
  void release() { large_.clear(); }

 private:
  struct Large {
    std::size_t after;  // offset in `bytes_` at which it is inserted
    base::Buffer payload;
  };
  std::string bytes_;  // header, small payloads, meta block, padding
  std::string meta_;
  std::vector<Large> large_;
  std::uint64_t payload_bytes_ = 0;
  std::vector<base::ByteView> pieces_;
};

}  // namespace ostraka::wal
