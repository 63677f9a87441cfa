// The steps that the commands for unsafe recovery and for stores share.
//
// Calls block. Threads: one.
#pragma once

#include "cli/admin/admin_client.h"

#include <string>

namespace ostraka::cli {

// The field as a time in UTC, or "never".
[[nodiscard]] std::string time_text(const nlohmann::ordered_json& row,
                                    const char* key = "written_ms");
// Which writes a recovery from the store may lose, by the row's `lost_after_ms`.
[[nodiscard]] std::string loss_text(const nlohmann::ordered_json& row);
// Asks the operator, and prints an error unless the answer is "yes".
[[nodiscard]] bool is_confirmed_by_operator(const std::string& effect);
// Repeats the call while the cluster answers `busy`, as it does while it waits for a slow store.
[[nodiscard]] Answer request_until_done(const AdminEndpoint& endpoint,
                                        const client::HttpCall& call);
// Waits until the shards with these IDs have leaders, or prints an error.
[[nodiscard]] bool await_leaders(const AdminEndpoint& endpoint, const nlohmann::ordered_json& ids);

}  // namespace ostraka::cli
