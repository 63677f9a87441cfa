// Parses the shards' replies for a committed transaction.
//
// A shard that prepares or commits replies with `ok`, a timestamp, and one result per operation. If
// a value is missing, a default would resolve writes at the wrong timestamp or give a client the
// result of another operation, so the process stops instead. Recovery then finishes the
// transaction. Threads: pure functions.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "routing/txn/commit/prepare_timestamps.h"

#include <optional>

namespace ostraka::txn {

// Whether a shard has accepted a prepare or a commit.
[[nodiscard]] inline bool is_accepted(base::ByteView results) {
  return results.starts_with(static_cast<char>(codec::ValueKind::ok));
}

// Requires is_accepted().
[[nodiscard]] inline codec::Timestamp take_commit_timestamp(base::ByteView& results) {
  const std::optional<codec::Timestamp> timestamp = take_timestamp(results);
  OSTRAKA_ASSERT(timestamp.has_value() && *timestamp >= codec::kUnorderedTimestamp,
                 "a committed transaction has a timestamp");
  return *timestamp;
}

[[nodiscard]] inline base::ByteView take_committed_result(base::ByteView& results) {
  const base::Result<base::ByteView> result = codec::take_value(results);
  OSTRAKA_ASSERT(result.has_value(), "each operation of a committed transaction has a result");
  return *result;
}

}  // namespace ostraka::txn
