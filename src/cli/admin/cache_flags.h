// The keyspace flags `--maxmemory` and `--maxmemory-policy`, and their display.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

class CacheFlags {
 public:
  void declare(CLI::App& app);
  void add_to(nlohmann::ordered_json& body) const;

 private:
  std::optional<std::uint64_t> bytes_;
  std::optional<std::string> policy_;
};

// Prints one line if the server's description of a keyspace mentions a size limit.
void print_size_limit(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
