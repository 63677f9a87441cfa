#include "cli/admin/standby_report.h"

#include "cli/admin/admin_client.h"
#include "cli/terminal/printable.h"
#include "codec/time_text.h"
#include "codec/txn/mvcc.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

std::optional<std::int64_t> integer_in(const Json& object, const char* key) {
  const auto at = object.find(key);
  return at != object.end() && at->is_number_integer() ? std::optional(at->get<std::int64_t>())
                                                       : std::nullopt;
}

std::string applied_text(const Json& object) {
  const std::optional<std::int64_t> applied = integer_in(object, "applied_us");
  if (!applied.has_value()) {
    return {};
  }
  const auto time = base::WallTime::from_milliseconds(*applied / codec::kTimestampsPerMs);
  return fmt::format("{} (timestamp {})", codec::time_text(time), *applied);
}

// Nothing for a missing value. Values may come from the other cluster.
std::string report_line(const char* label, const std::string& value) {
  return value.empty() || value == "-" ? ""
                                       : fmt::format("{}: {}\n", label, console::printable(value));
}

std::string mode_report(const Json& status) {
  std::string mode = cell(status, "mode");
  if (const std::string awaited = list_cell(status, "mode_awaits"); !awaited.empty()) {
    mode += ", waiting for " + awaited;
  }
  std::string lock = list_cell(status, "lock");
  if (!lock.empty()) {
    lock += fmt::format(", TTL {} s; automatic failover: {}", cell(status, "lock_ttl_seconds"),
                        cell(status, "automatic_failover"));
  }
  return report_line("mode", mode) + report_line("lock", lock);
}

std::string lost_writes_report(const Json& lost) {
  if (!lost.is_object()) {
    return {};
  }
  const std::string where = cell(lost, "file") == "-"
                                ? "none"
                                : fmt::format("{} changes in {} on node {}", cell(lost, "changes"),
                                              cell(lost, "file"), cell(lost, "node"));
  return report_line("lost writes", where) +
         report_line("lost writes are incomplete", cell(lost, "reason")) +
         report_line("keyspaces that the standby lacked", list_cell(lost, "missing_keyspaces"));
}

}  // namespace

std::string list_cell(const Json& object, const char* key) {
  std::string text;
  for (const Json& item : object.value(key, Json::array())) {
    text += (text.empty() ? "" : ", ") + (item.is_string() ? item.get<std::string>() : item.dump());
  }
  return text;
}

std::string copy_progress_text(const Json& status) {
  constexpr double kMega = 1 << 20;
  const std::string names = list_cell(status, "copying");
  const auto bytes = static_cast<double>(integer_in(status, "copied_bytes").value_or(0));
  return names.empty() ? "" : fmt::format("{} ({:.1f} MB so far)", names, bytes / kMega);
}

std::string promotion_report(const Json& promotion) {
  if (!promotion.is_object()) {
    return {};
  }
  std::string retained;
  for (const Json& keyspace : promotion.value("retained", Json::array())) {
    retained += report_line("dropped on the old primary, but kept",
                            fmt::format("{}, with its changes up to {}", cell(keyspace, "name"),
                                        applied_text(keyspace)));
  }
  return report_line("promoted with every change up to", applied_text(promotion)) + retained +
         report_line("dropped without a consistent copy", list_cell(promotion, "dropped")) +
         report_line("old primary fenced", cell(promotion, "old_primary_fenced"));
}

std::string standby_report(const Json& status) {
  std::string text =
      report_line("role", cell(status, "role")) + report_line("state", cell(status, "state"));
  if (cell(status, "paired") == "yes") {
    const auto retention =
        base::Duration::milliseconds(integer_in(status, "retention_ms").value_or(0));
    const std::string lag = cell(status, "lag_ms");
    text += report_line("pair",
                        fmt::format("{}, term {}", cell(status, "pair"), cell(status, "term"))) +
            report_line("peer", list_cell(status, "peer")) +
            report_line("standby has every change up to", applied_text(status)) +
            report_line("lag", lag == "-" ? lag : lag + " ms") +
            report_line("copying", copy_progress_text(status)) +
            report_line("not replicated", list_cell(status, "unfollowed")) +
            report_line("retention", codec::span_text(retention)) + mode_report(status);
  }
  return text + promotion_report(status.value("promotion", Json())) +
         lost_writes_report(status.value("lost_writes", Json())) +
         report_line("error", cell(status, "error"));
}

std::string standby_line(const Json& status) {
  std::string text = fmt::format("role {}, term {}", cell(status, "role"), cell(status, "term"));
  if (const std::string state = cell(status, "state");
      state != "-" && state != cell(status, "role")) {
    text += ", " + state;
  }
  if (const std::string lag = cell(status, "lag_ms"); lag != "-") {
    text += fmt::format(", lag {} ms", lag);
  }
  if (const std::string error = cell(status, "error"); error != "-") {
    text += "; " + error;
  }
  return report_line("standby replication", text);
}

}  // namespace ostraka::cli
