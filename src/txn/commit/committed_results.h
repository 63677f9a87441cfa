// Reads what the shards of a committed transaction have answered.
//
// A shard that stages or commits writes `ok`, a timestamp, and one result per operation. If one is
// missing, a default would release writes at the wrong timestamp or give a client the result of
// another operation, so the process stops instead. The shards' leaders finish the transaction.
// Threads: pure functions.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"
#include "codec/txn/mvcc.h"
#include "codec/command/result_value.h"
#include "txn/commit/prepare_timestamps.h"

#include <optional>

namespace ostraka::txn {

// Whether a shard has accepted a stage or a commit.
[[nodiscard]] inline bool is_accepted(base::ByteView results) {
  return results.starts_with(static_cast<char>(codec::ValueKind::ok));
}

// Requires is_accepted().
[[nodiscard]] inline codec::Moment take_commit_moment(base::ByteView& results) {
  const std::optional<codec::Moment> moment = take_moment(results);
  OSTRAKA_ASSERT(moment.has_value() && *moment >= codec::kTimeless,
                 "a committed transaction has a timestamp");
  return *moment;
}

[[nodiscard]] inline base::ByteView take_committed_result(base::ByteView& results) {
  const base::Result<base::ByteView> result = codec::take_value(results);
  OSTRAKA_ASSERT(result.has_value(), "each operation of a committed transaction has a result");
  return *result;
}

}  // namespace ostraka::txn
