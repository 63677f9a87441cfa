// Operator-facing summaries of shard placement, from the reply of /admin/nodes.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace ostraka::cli {

// The lines for `status`; empty if there are no keyspaces. Problems that are among the health
// `findings` are omitted.
[[nodiscard]] std::string placement_summary(const nlohmann::ordered_json& answer,
                                            const nlohmann::ordered_json& findings);

// Explains why replicas remain on a draining node, and what to do. `node` is its row in the reply.
[[nodiscard]] std::string why_replicas_stay(const nlohmann::ordered_json& node);

// Describes the writes that removing the node may lose; empty if there are none.
[[nodiscard]] std::string risk_of_removal(const nlohmann::ordered_json& answer,
                                          const std::string& name);

}  // namespace ostraka::cli
