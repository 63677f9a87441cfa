// Formats the reply of /admin/sites for the terminal.
#pragma once

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cli {

// One line for each link of each multi-leader keyspace, with its state and lag.
[[nodiscard]] std::string site_lines(const nlohmann::ordered_json& sites);
// The addresses, the links, and each keyspace's conflicts and tombstones.
void print_sites(const nlohmann::ordered_json& sites);

}  // namespace ostraka::cli
