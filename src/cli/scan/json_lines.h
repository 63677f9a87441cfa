// Converts the entries of OSTRAKA.SCAN READ to JSON lines, without losing a byte.
//
// The lines are described in docs/guides/parallel-scans.md. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"

#include <string>
#include <string_view>

namespace ostraka::cli {

// Returns whether this is the last line of its key. `last_field` names the field that says so in a
// chunk. Errors: malformed.
[[nodiscard]] base::Result<bool> append_json_line(const client::Reply& entry, std::string& out,
                                                  std::string_view last_field = "last");

}  // namespace ostraka::cli
