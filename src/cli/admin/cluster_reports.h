// Prints the reports that the server gathers from all nodes: health, and usage by keyspace.
//
// Threads: the main thread.
#pragma once

#include "cli/admin/admin_client.h"

#include <nlohmann/json.hpp>

namespace ostraka::cli {

// The reply of GET /admin/health.
void print_health(const nlohmann::ordered_json& health);
// `ostraka keyspace top`. Returns the exit code.
[[nodiscard]] int show_usage(const AdminEndpoint& endpoint);

}  // namespace ostraka::cli
