// Reads a page of a shard's change log: merges the rows of its anchors into stream order.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/changes/change_log.h"
#include "storage/kv/state/shard_state.h"

#include <string>

namespace ostraka::kv {

// Appends the requested rows with codec::append_change_row(), and returns whether more remain.
// Requires that the shard holds the step's position, that `after` is not negative and that `until`
// is resolved. Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Result<bool> read_change_rows(const ShardState& state,
                                                  const codec::ReadChangesStep& step,
                                                  std::string& rows);

}  // namespace ostraka::kv
