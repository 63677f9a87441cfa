#include "cli/admin/placement_summary.h"

#include "cli/admin/admin_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::cli {

std::string placement_summary(const nlohmann::ordered_json& answer,
                              const nlohmann::ordered_json& findings) {
  const auto number = [&answer](const char* key) {
    const auto at = answer.find(key);
    return at != answer.end() && at->is_number_unsigned() ? at->get<std::uint64_t>() : 0;
  };
  if (number("shards") == 0) {
    return {};
  }
  std::string text = fmt::format("shards: {}", number("shards"));
  for (const auto& [key, meaning] : {std::pair{"without_leader", "without leader"},
                                     {"under_replicated", "under-replicated"},
                                     {"short_of_backups", "with too few in-sync backups"},
                                     {"copying", "adding replicas"}}) {
    if (number(key) != 0) {
      text += fmt::format(", {} {}", number(key), meaning);
    }
  }
  if (const auto uneven = answer.find("uneven_percent"); uneven != answer.end()) {
    text += fmt::format("\nmaximum imbalance: replicas {} %, leaders {} %, load {} %",
                        cell(*uneven, "copies"), cell(*uneven, "leaders"), cell(*uneven, "load"));
  }
  for (const auto& lack : answer.value("shortcomings", nlohmann::ordered_json::array())) {
    const std::string line = lack.is_string() ? lack.get<std::string>() : lack.dump();
    const auto has_line = [&line](const nlohmann::ordered_json& finding) {
      return cell(finding, "summary").contains(line);
    };
    text += std::ranges::any_of(findings, has_line) ? "" : "\n" + line;
  }
  return text + "\n";
}

std::string why_replicas_stay(const nlohmann::ordered_json& node) {
  return fmt::format(
      "no other node can take the replicas of {0}: {1}. The node stays draining. To shrink the "
      "cluster, lower the replication factor of its keyspaces with 'ostraka keyspace alter NAME "
      "--replicas N' and repeat this command; to cancel, run 'ostraka node undrain {0}'",
      cell(node, "name"),
      node.contains("no_room")
          ? cell(node, "no_room") + "; they will move when a node has space or a new node joins"
          : "they will move when a new node joins");
}

std::string risk_of_removal(const nlohmann::ordered_json& answer, const std::string& name) {
  if (!answer.is_object()) {
    return {};
  }
  for (const auto& node : flat(answer.value("nodes", nlohmann::ordered_json::array()))) {
    if (cell(node, "name") == name && node.contains("may_hold_only_copy")) {
      return fmt::format(
          "{} is unreachable and may hold the only replica of some writes to leaderless keyspaces "
          "({})",
          name, cell(node, "may_hold_only_copy"));
    }
  }
  return {};
}

}  // namespace ostraka::cli
