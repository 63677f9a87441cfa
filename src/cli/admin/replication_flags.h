// The flags by which the replication of a keyspace is chosen, and what is printed of the choice.
// The server judges which of them go together.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

class ReplicationFlags {
 public:
  // Under that heading of --help; under none they are not shown.
  void declare(CLI::App& app, const std::string& heading);
  // Those that were given, as fields of a keyspace.
  void add_to(nlohmann::ordered_json& body) const;

 private:
  std::optional<std::string> kind_;
  std::optional<std::string> mode_;
  std::optional<std::uint32_t> synchronous_;
  std::optional<std::uint64_t> alone_after_ms_;
  std::optional<std::uint32_t> read_quorum_;
  std::optional<std::uint32_t> write_quorum_;
  std::optional<std::string> conflict_;
};

// "consensus", "primary-backup (protection)", "leaderless (R=2 W=2, siblings)"
[[nodiscard]] std::string replication_cell(const nlohmann::ordered_json& keyspace);

// Nothing, when the server has told none.
void print_guarantees(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
