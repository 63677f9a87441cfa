// Parses the databases that a Redis replica selects in its user name, such as "orders:0" or "0,3".
//
// Threads: a pure function.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

struct SelectionEntry {
  std::string_view name;                // or number; a view into the selection
  std::optional<std::uint32_t> target;  // the replica's number for it, below 2^31
};

// The names are not looked up. Empty only for an empty selection. Errors: unsupported.
[[nodiscard]] base::Result<std::vector<SelectionEntry>> parse_replica_selection(
    std::string_view selection);

}  // namespace ostraka::gateway::resp
