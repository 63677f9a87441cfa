// SCAN, KEYS and DBSIZE: one page of the local replica's keys, in position order.
//
// A page ends at the first partition that this node does not own; another owner serves the next
// page. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "leaderless/internal/context.h"

#include <string>

namespace ostraka::leaderless {

[[nodiscard]] bool is_scan(const codec::Operation& operation);
// The results of a `scan` or `count` that starts in a partition of this node.
[[nodiscard]] base::Result<std::string> scan_keys(Context& context, const Keyspace& keyspace,
                                                  const codec::Operation& operation);

}  // namespace ostraka::leaderless
