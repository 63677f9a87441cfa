// A hash of a shard's logical state. It covers everything that a client or a retry can observe, and
// is independent of the engine's layout, the generations and the expiry index.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/apply/sessions.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv {

// Hashes a sequence of records; the hash so far seeds the hash of the next record.
class StateHasher {
 public:
  // The first record, to which several parts append. Requires that no other record was added.
  [[nodiscard]] std::string& header();
  // Adds `record` and clears it for reuse.
  void add(std::string& record);
  void add_row(base::ByteView key, base::ByteView value);
  [[nodiscard]] std::uint64_t finish();

 private:
  void close_header();

  std::string header_;
  std::string row_;
  bool is_header_closed_ = false;
  std::uint64_t value_ = 0;
};

// For ShardPart::hash(). Errors: io_error, corruption.
// The rows of a range, without the first `prefix_bytes` of each key.
[[nodiscard]] base::Status hash_rows(port::Engine& engine, const port::FamilyRange& range,
                                     std::size_t prefix_bytes, StateHasher& hasher);
// The shard's live keys with their elements.
[[nodiscard]] base::Status hash_keys(ShardState& state, StateHasher& hasher);
[[nodiscard]] base::Status hash_sessions(Sessions& sessions, StateHasher& hasher);

// Scans the entire state. Requires that no writes are buffered. Errors: io_error, corruption.
[[nodiscard]] base::Result<std::uint64_t> hash_state(ShardState& state, Sessions& sessions);

}  // namespace ostraka::kv
