// Reads a string of either form (string_form.h).
//
// A plain string is not copied, so the object is valid only as long as the record that it was
// opened with. Errors: as ChunkedString. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/string/chunked_string.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {

class StoredString {
 public:
  explicit StoredString(base::ByteView plain = {}) : plain_(plain) {}
  explicit StoredString(ChunkedString chunked) : chunked_(std::move(chunked)) {}

  // Both require is_string() of the record's type.
  [[nodiscard]] static base::Result<StoredString> open(ShardState& state,
                                                       model::KeyspaceId keyspace,
                                                       const LiveRecord& live);
  [[nodiscard]] static base::Result<StoredString> open(ShardState& state, const Slot& slot);

  [[nodiscard]] bool is_chunked() const { return chunked_.has_value(); }
  [[nodiscard]] std::uint64_t size() const {
    return is_chunked() ? chunked_->size() : plain_.size();
  }
  // An upper bound on the size without the holes.
  [[nodiscard]] std::uint64_t stored_bytes() const {
    return is_chunked() ? chunked_->stored_bytes() : plain_.size();
  }

  // Both functions ignore the part of the range that is beyond the end.
  [[nodiscard]] base::Status visit(ByteRange range, const StringVisitor& visitor) const;
  // The result points into the plain string or into `storage`.
  [[nodiscard]] base::Result<base::ByteView> read(ByteRange range, std::string& storage) const;
  [[nodiscard]] base::Result<base::ByteView> read_all(std::string& storage) const {
    return read({.begin = 0, .end = size()}, storage);
  }

 private:
  base::ByteView plain_;
  std::optional<ChunkedString> chunked_;
};

// As StoredString::read().
[[nodiscard]] base::Result<base::ByteView> read_chunks(const ChunkedString& string, ByteRange range,
                                                       std::string& storage);

// Looks up a key for a read. An absent key is an empty string.
struct FoundString {
  bool is_present = false;
  bool has_other_type = false;
  StoredString string{};
};
[[nodiscard]] base::Result<FoundString> find_string(LiveKeys& keys, model::KeyspaceId keyspace,
                                                    base::ByteView key);

}  // namespace ostraka::kv
