// SCAN, KEYS and DBSIZE: one page of the local replica's keys, in position order.
//
// A page ends at the first partition that this node does not own; another owner serves the next
// page. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "routing/leaderless/internal/context.h"

#include <string>

namespace ostraka::leaderless {

[[nodiscard]] bool is_scan(const codec::Operation& operation);
// The first position from `from` on that this node does not own; empty: it owns all the rest.
[[nodiscard]] std::string end_of_own(const Context& context, const Keyspace& keyspace,
                                     base::ByteView from);
// Encodes a page. `goes_on` is empty for the last page, and `keys` are encoded results.
[[nodiscard]] std::string page_of(const codec::Operation& operation, base::ByteView goes_on,
                                  std::uint32_t found, base::ByteView keys);
// The results of a `scan` or `count` that starts in a partition of this node.
[[nodiscard]] base::Result<std::string> scan_keys(Context& context, const Keyspace& keyspace,
                                                  const codec::Operation& operation);

}  // namespace ostraka::leaderless
