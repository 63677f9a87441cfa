// The flags that select the replication of a keyspace, and the display of that choice. The server
// validates their combination.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cli {

class ReplicationFlags {
 public:
  // Lists the flags under `heading` in --help.
  void declare(CLI::App& app, const std::string& heading);
  // Adds the flags that were given as fields of a keyspace definition.
  void add_to(nlohmann::ordered_json& body) const;
  [[nodiscard]] bool is_multi_leader() const { return kind_ == "multi-leader"; }

 private:
  std::optional<std::string> kind_;
  std::optional<std::string> engine_;
  std::optional<std::string> mode_;
  std::optional<std::uint32_t> synchronous_;
  std::optional<std::uint64_t> alone_after_ms_;
  std::optional<std::uint32_t> read_quorum_;
  std::optional<std::uint32_t> write_quorum_;
  std::optional<std::string> conflict_;
  std::vector<std::string> sites_;
  std::optional<std::string> site_;
  std::optional<std::string> topology_;
  std::optional<std::uint32_t> site_rank_;
  std::optional<std::uint64_t> site_retention_ms_;
};

// "consensus", "primary-backup (protection)", "leaderless (R=2 W=2, siblings)"
[[nodiscard]] std::string replication_cell(const nlohmann::ordered_json& keyspace);

// Prints nothing if the server reports no guarantees.
void print_guarantees(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
