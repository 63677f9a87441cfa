// What an operator has to know of all shards at once.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace ostraka::cli {

// Lines from the answer of /admin/nodes; none when there are no keyspaces.
[[nodiscard]] std::string placement_summary(const nlohmann::ordered_json& answer);

// Why the copies of a drained node stay, and what helps. `node`: its row in that answer.
[[nodiscard]] std::string why_replicas_stay(const nlohmann::ordered_json& node);

// Which writes the removal of that node may lose; empty when none. `answer`: of /admin/nodes.
[[nodiscard]] std::string risk_of_removal(const nlohmann::ordered_json& answer,
                                          const std::string& name);

}  // namespace ostraka::cli
