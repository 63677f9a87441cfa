// Reads a collection of any type in chunks, for a parallel scan.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/live_keys.h"
#include "model/ids.h"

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
