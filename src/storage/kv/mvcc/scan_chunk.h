// Reads a collection of any type in chunks, for a parallel scan or an export.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

// A page or a chunk ends after the row that reaches this size.
inline constexpr std::size_t kScanPageBytesMax = std::size_t{128} << 10;

// The rows examined, including those that are not returned.
struct ScanWork {
  std::uint64_t rows = 0;
  std::size_t bytes = 0;

  void add(std::size_t row_bytes) {
    ++rows;
    bytes += row_bytes;
  }
  [[nodiscard]] bool is_below(const ScanWork& limit) const {
    return rows < limit.rows && bytes < limit.bytes;
  }
};

// The rows of one row-encoded collection, until a limit on the work is reached.
//
// Rows are read from the engine, not through ElementIterator. That iterator cannot stop among the
// rows that were added after the timestamp, so it would stall the reactor, and then fail, on a
// collection that has grown much since.
class StoredRows {
 public:
  // `state` must belong to an MvccView, whose engine has all rows.
  StoredRows(ShardState& state, const ScanWork& limit) : state_(state), limit_(limit) {}

  // Errors here and below: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status open(model::KeyspaceId keyspace, base::ByteView record);
  // Returns the range's new lower bound if the limit was reached before the end.
  [[nodiscard]] base::Result<std::optional<std::string>> read(const PartRange& range,
                                                              const RowVisitor& visit);
  // For output that may be longer than its row, such as a pending entry with its consumer's name.
  void note_output(std::size_t bytes) {
    output_bytes_ += bytes;
    work_.bytes = std::max(work_.bytes, output_bytes_);
  }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] const ScanWork& work() const { return work_; }

 private:
  ShardState& state_;
  const ScanWork limit_;
  std::string prefix_;
  std::uint64_t size_ = 0;
  ScanWork work_;
  std::size_t output_bytes_ = 0;
};

struct ScanChunkRequest {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  LiveRecord live = {};        // the key's record
  base::ByteView resume = {};  // from the previous chunk; empty at first
  ScanWork limit = {};         // a packed collection ignores it
};

struct ScanChunk {
  std::uint64_t number = 0;   // how many earlier chunks had elements
  std::string elements = {};  // codec::ScanElement; may be empty although more follow
  std::string resume = {};    // empty after the last chunk
  ScanWork work = {};
};

// `keys` must belong to an MvccView, whose engine has all rows. nullopt if `resume` does not fit
// the collection, or if rows are missing. Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Result<std::optional<ScanChunk>> read_scan_chunk(
    LiveKeys& keys, const ScanChunkRequest& request);

}  // namespace ostraka::kv
