// The record and the rows of a chunked string.
//
// The record is that of a row-encoded collection (storage/kv/types/collection/collection.h), so
// garbage collection, MVCC, splits, snapshots, checksums, backups and renames need no knowledge of
// strings. Chunk n has the bytes from n * kStringChunkBytes on. A row has no trailing zero bytes,
// and a chunk of only zeros has no row.
//
// Errors: io_error, corruption, format_unknown. Format: docs/formats/state.md. Threads: the shard's
// reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/pending.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/string/string_form.h"
#include "storage/versioned/version.h"

#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::kv {

// The bytes [begin, end) of a string.
struct ByteRange {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

// Receives stored bytes and their offset, in ascending order. The bytes between two calls are zero.
// Returns false to stop. It must not write to the shard.
using StringVisitor = std::function<bool(std::uint64_t offset, base::ByteView bytes)>;

class ChunkedString {
 public:
  // `stored_key` is any stored key of the string's generation.
  [[nodiscard]] static base::Result<ChunkedString> open(ShardState& state,
                                                        base::ByteView stored_key,
                                                        base::ByteView record);
  // An empty string with new rows, for the slot's key. The slot changes only in store().
  [[nodiscard]] static ChunkedString create(ShardState& state, const Slot& slot);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  // An upper bound on the bytes in its rows.
  [[nodiscard]] std::uint64_t stored_bytes() const { return chunks_ * kStringChunkBytes; }
  [[nodiscard]] base::Status visit(ByteRange range, const StringVisitor& visitor) const;

  // Writes the bytes, after padding the string with zeros up to `offset`.
  [[nodiscard]] base::Status write(std::uint64_t offset, base::ByteView bytes);
  // As write(), for an offset at the start of a chunk and at or after the end. Reads nothing.
  void extend(std::uint64_t offset, base::ByteView bytes);
  // Pads the string with zeros if it is shorter.
  void grow_to(std::uint64_t size);
  // Puts the record into the slot. The caller has released the rows of the slot's previous value,
  // unless they are these rows, and then calls LiveKeys::written().
  void store(Slot& slot);

 private:
  explicit ChunkedString(ShardState& state) : state_(&state) {}

  [[nodiscard]] std::string row_of(std::uint64_t chunk) const;
  // Leaves `bytes` empty for a hole.
  [[nodiscard]] base::Status read_chunk(std::uint64_t chunk, std::string& bytes) const;
  [[nodiscard]] base::Status write_chunk(std::uint64_t chunk, std::size_t at, base::ByteView bytes);

  ShardState* state_;
  std::uint64_t size_ = 0;
  std::uint64_t chunks_ = 0;  // rows
  std::uint64_t writes_ = 0;  // makes the record change whenever the bytes change
  versioned::Version serial_;
  std::string origin_position_;
  std::string rows_;  // prefix of the row keys, including the part
};

}  // namespace ostraka::kv
