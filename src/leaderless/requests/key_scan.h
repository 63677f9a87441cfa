// SCAN, KEYS and DBSIZE: one page of the keys that this node's copy has, in the order of positions.
//
// A page ends where the partitions of this node do; another owner has the next one.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "leaderless/internal/context.h"

#include <string>

namespace ostraka::leaderless {

[[nodiscard]] bool is_scan(const codec::Operation& operation);
// The results of a `scan` or a `count` that begins in a partition of this node.
[[nodiscard]] base::Result<std::string> scan_keys(Context& context, const Keyspace& keyspace,
                                                  const codec::Operation& operation);

}  // namespace ostraka::leaderless
