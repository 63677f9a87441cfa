#include "cli/admin/replication_change.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::chrono::milliseconds kChangePollInterval{200};
// A healthy keyspace is awaited without a limit, because a repair round reads all its data.
constexpr std::chrono::seconds kChangeBlockedMax{10};

bool has_problems(const Json& keyspace) {
  return !keyspace.value("shortcomings", Json()).empty() ||
         std::ranges::any_of(keyspace.value("shards", Json::array()), [](const Json& shard) {
           return !shard.value("troubles", Json()).empty();
         });
}

bool has_same_settings(const Json& one, const Json& other) {
  return std::ranges::all_of(
      std::array{"mode", "sync", "alone_after_ms", "read_quorum", "write_quorum"},
      [&](const char* field) { return cell(one, field) == cell(other, field); });
}

}  // namespace

std::string replication_change_text(const Json& keyspace) {
  const Json change = keyspace.value("replication_change", Json());
  if (!change.is_object()) {
    return {};
  }
  const Json old = change.value("in_force", Json::object());
  const bool is_ring = old.contains("read_quorum");
  const std::string backups = cell(old, "sync") == "0" || !old.contains("sync")
                                  ? ""
                                  : fmt::format(", synchronous backups: {}", cell(old, "sync"));
  return fmt::format(
      "not yet in force: {} of {} {}; until then: {}", cell(change, "done"), cell(change, "total"),
      is_ring ? "nodes are ready" : "shards have the new rules",
      is_ring ? fmt::format("R={} W={}", cell(old, "read_quorum"), cell(old, "write_quorum"))
              : cell(old, "mode") + backups);
}

int await_replication(const AdminEndpoint& endpoint, Json& altered) {
  const std::string name = cell(altered, "name");
  std::string shown;
  auto advanced_at = std::chrono::steady_clock::now();
  while (altered.value("replication_in_force", Json()) == false) {
    const Answer now = request_quietly(
        endpoint,
        {.method = "POST", .path = "/admin/keyspace/show", .body = to_body({{"name", name}})});
    const bool has_answered = now.code == kExitOk;
    if (now.code == kExitFailed || (has_answered && !has_same_settings(now.json, altered))) {
      print_error(has_answered ? "another request has changed the settings" : now.error_message);
      return kExitFailed;
    }
    const std::string text = has_answered ? replication_change_text(now.json) : shown;
    if (has_answered && text.empty()) {
      altered["replication_in_force"] = true;
      altered.erase("replication_change");
      break;
    }
    const bool has_advanced = std::exchange(shown, text) != text;
    if (has_advanced) {
      fmt::print(stderr, "{}\n", text);
    }
    if (has_advanced || (has_answered && !has_problems(now.json))) {
      advanced_at = std::chrono::steady_clock::now();
    } else if (std::chrono::steady_clock::now() - advanced_at > kChangeBlockedMax) {
      print_error(fmt::format(
          "the new settings are not in force yet, and the change continues: 'ostraka keyspace "
          "show {}' names the obstacle; to cancel it, set the old values again",
          name));
      return kExitUnknown;
    }
    std::this_thread::sleep_for(kChangePollInterval);
  }
  return kExitOk;
}

}  // namespace ostraka::cli
