// What an operator has to know of all shards at once.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace ostraka::cli {

// Lines from the answer of /admin/nodes; none when there are no keyspaces.
[[nodiscard]] std::string placement_summary(const nlohmann::ordered_json& answer);

}  // namespace ostraka::cli
