// The flags that place the replicas of a keyspace by zone, and their display. The server validates
// the counts.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <optional>
#include <string>

namespace ostraka::cli {

class ZoneFlags {
 public:
  void declare(CLI::App& app);
  // Adds the flags that were given as fields of a keyspace definition.
  void add_to(nlohmann::ordered_json& body) const;

 private:
  std::optional<std::string> zone_replicas_;
  std::optional<std::string> read_replicas_;
};

// Prints nothing for a keyspace without these settings.
void print_zones(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
