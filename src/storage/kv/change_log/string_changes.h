// Describes a chunked string as the changes that build it: a `put`, and patches that leave out the
// holes. The description can be interrupted and continued. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change.h"
#include "storage/kv/types/string/stored_string.h"

#include <cstdint>
#include <functional>
#include <limits>

namespace ostraka::kv {

struct StringChanges {
  base::ByteView key = {};
  std::int64_t expiry_ms = 0;
  // Not empty, and within the string. It begins at 0 or where the previous description ended.
  ByteRange range = {};
  // The description ends early, after the chunk that reaches this many bytes.
  std::uint64_t bytes_max = std::numeric_limits<std::uint64_t>::max();
  std::function<void(const codec::Change&)> emit = {};
};

// Returns the offset at which the description ends. A copy that applies the changes has exactly
// that length. Errors: as StoredString.
[[nodiscard]] base::Result<std::uint64_t> describe_string(const StoredString& string,
                                                          const StringChanges& request);

}  // namespace ostraka::kv
