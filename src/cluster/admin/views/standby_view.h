// Standby replication as JSON (docs/guides/standby.md). Threads: pure functions.
#pragma once

#include "cluster/standby/operations.h"

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace ostraka::admin {

[[nodiscard]] nlohmann::ordered_json view_of_standby(const standby::Status& status);
[[nodiscard]] nlohmann::ordered_json view_of_switchover(const standby::SwitchoverResult& result);
[[nodiscard]] nlohmann::ordered_json view_of_promotion(const standby::Status& status);

// Adds the role to the text of /status, unless the cluster is an ordinary primary.
[[nodiscard]] std::string with_standby_role(const standby::RoleRecord& record, std::string status);
// The Redis addresses of the nodes in the text of /status, as another machine would dial them.
[[nodiscard]] std::vector<std::string> redis_addresses_in(const std::string& status, bool uses_tls);

}  // namespace ostraka::admin
