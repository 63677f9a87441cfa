#include "cli/admin/cluster_reports.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <string>

namespace ostraka::cli {

void print_health(const nlohmann::ordered_json& health) {
  fmt::print("health: {}\n", cell(health, "status"));
  for (const auto& finding : health.value("findings", nlohmann::ordered_json::array())) {
    fmt::print("{}: {}\n  Effect on clients: {}\n  {}\n    {}\n", cell(finding, "severity"),
               cell(finding, "summary"), cell(finding, "impact"), cell(finding, "advice"),
               cell(finding, "command"));
  }
}

int show_usage(const AdminEndpoint& endpoint) {
  using Json = nlohmann::ordered_json;
  Json answer;
  if (const int code = ask(endpoint, {.path = "/admin/usage"}, answer); code != kExitOk) {
    return code;
  }
  if (endpoint.json) {
    fmt::print("{}\n", answer.dump());
  } else {
    constexpr double kMega = 1 << 20;
    Json rows = Json::array();
    for (const Json& used : answer.value("keyspaces", Json::array())) {
      const auto whole = [&used](const char* field) {
        return fmt::format("{:.0f}", used.value(field, 0.0));
      };
      rows.push_back({{"name", used.value("name", "")},
                      {"commands/s", whole("commands")},
                      {"errors/s", whole("errors")},
                      {"in_mb/s", fmt::format("{:.1f}", used.value("received_bytes", 0.0) / kMega)},
                      {"out_mb/s", fmt::format("{:.1f}", used.value("sent_bytes", 0.0) / kMega)},
                      {"cpu_%", whole("cpu_percent")},
                      {"p99_ms", fmt::format("{:.2f}", used.value("p99_ms", 0.0))},
                      {"throttled/s", whole("throttled")},
                      {"connections", whole("connections")}});
    }
    print_table(rows, {"name", "commands/s", "errors/s", "in_mb/s", "out_mb/s", "cpu_%", "p99_ms",
                       "throttled/s", "connections"});
  }
  if (answer.value("missing_nodes", Json::array()).empty()) {
    return kExitOk;
  }
  print_error("the figures lack nodes that are unreachable or run an older release: " +
              cell(flat(Json::array({answer})).front(), "missing_nodes"));
  return kExitFailed;
}

}  // namespace ostraka::cli
