#include "cli/admin/keyspace_report.h"

#include "cli/admin/admin_client.h"
#include "cli/terminal/printable.h"
#include "cluster/directory/etcd_definition.h"
#include "codec/time_text.h"
#include "codec/txn/mvcc.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

std::optional<std::int64_t> ms_in(const Json& keyspace, const char* key) {
  const auto at = keyspace.find(key);
  return at != keyspace.end() && at->is_number_integer() ? std::optional(at->get<std::int64_t>())
                                                         : std::nullopt;
}

}  // namespace

std::string history_cell(const Json& keyspace) {
  const std::int64_t ms = ms_in(keyspace, "history_ms").value_or(0);
  return ms <= 0 || ms > codec::kRetentionMsMax
             ? "off"
             : codec::span_text(base::Duration::milliseconds(ms));
}

void print_history(const Json& keyspace) {
  std::string text = history_cell(keyspace);
  if (cell(keyspace, "partition") == "whole") {
    text += ", shared by all unsharded databases 0 to 15";
  }
  if (const auto since = ms_in(keyspace, "history_since_ms")) {
    text += "; readable from " + codec::time_text(base::WallTime::from_milliseconds(*since));
  } else if (keyspace.value("history_in_force", Json()) == false) {
    text += fmt::format("; not yet active on all shards, see 'ostraka keyspace show {}'",
                        cell(keyspace, "name"));
  }
  fmt::print("history: {}\n", text);
}

void print_change_stream(const Json& keyspace) {
  const std::optional<std::int64_t> ms = ms_in(keyspace, "changes_ms");
  if (!ms.has_value()) {
    return;
  }
  std::string text = *ms <= 0 || *ms > codec::kRetentionMsMax
                         ? "off"
                         : "retained for " + codec::span_text(base::Duration::milliseconds(*ms));
  if (const auto since = ms_in(keyspace, "changes_since_ms")) {
    text += "; complete after " + codec::time_text(base::WallTime::from_milliseconds(*since));
  } else if (keyspace.value("changes_in_force", Json()) == false) {
    text += fmt::format("; not yet active on all shards, see 'ostraka keyspace show {}'",
                        cell(keyspace, "name"));
  }
  fmt::print("change stream: {}\n", text);
}

void print_commit_wait(const Json& keyspace) {
  if (const std::int64_t ms = ms_in(keyspace, "commit_wait_ms").value_or(0); ms > 0) {
    fmt::print(
        "commit wait: {}ms; snapshots reflect real-time order while this exceeds the clock skew by "
        "2ms\n",
        ms);
  }
}

void print_compaction(const Json& keyspace) {
  const std::int64_t ms = ms_in(keyspace, "compact_after_ms").value_or(0);
  const bool is_on = ms > 0 && std::cmp_less_equal(ms, cluster::kCompactAfterMsMax);
  fmt::print("automatic compaction: {}\n",
             is_on ? "after " + codec::span_text(base::Duration::milliseconds(ms)) : "off");
}

void print_size_limit(const Json& keyspace) {
  if (!keyspace.contains("maxmemory")) {
    return;
  }
  const std::string limit = cell(keyspace, "maxmemory");
  std::string text = fmt::format("{}, policy {}", limit == "0" ? "off" : limit + " bytes",
                                 cell(keyspace, "maxmemory_policy"));
  if (keyspace.contains("used_bytes")) {
    const bool is_exact = keyspace.value("used_bytes_exact", Json()) == true;
    text += fmt::format("; {}{} bytes used, {} keys evicted", is_exact ? "" : "at least ",
                        cell(keyspace, "used_bytes"), cell(keyspace, "evicted_keys"));
    if (cell(keyspace, "full_shards") != "0") {
      text += fmt::format("; shards that refuse writes: {}", cell(keyspace, "full_shards"));
    }
  }
  fmt::print("size limit: {}\n", text);
}

void print_zones(const Json& keyspace) {
  const Json row = flat(Json::array({keyspace})).front();
  if (keyspace.contains("zone_replicas")) {
    fmt::print("replicas by zone: {}\n", console::printable(cell(row, "zone_replicas")));
  }
  if (keyspace.contains("log_replicas")) {
    fmt::print("log-only replicas: {}\n", console::printable(cell(row, "log_replicas")));
  }
  if (keyspace.contains("read_replicas")) {
    fmt::print("read replicas by zone: {}\n", console::printable(cell(row, "read_replicas")));
  }
}

std::string replication_cell(const Json& keyspace) {
  // Older servers support only consensus, and omit the field.
  std::string text = keyspace.contains("replication") ? cell(keyspace, "replication") : "consensus";
  if (keyspace.contains("mode")) {
    text += fmt::format(" ({})", cell(keyspace, "mode"));
  } else if (keyspace.contains("topology")) {
    text += fmt::format(" ({}, {})", cell(keyspace, "topology"), cell(keyspace, "conflict"));
  } else if (keyspace.contains("engine")) {
    text += fmt::format(" ({})", cell(keyspace, "engine"));
  } else if (keyspace.contains("conflict")) {
    text += fmt::format(" (R={} W={}, {})", cell(keyspace, "read_quorum"),
                        cell(keyspace, "write_quorum"), cell(keyspace, "conflict"));
  }
  return text;
}

void print_limits(const Json& keyspace) {
  std::string text;
  for (const auto& [field, unit] : {std::pair{"max_ops", "commands/s per node"},
                                    {"max_bandwidth", "bytes/s per node"},
                                    {"max_connections", "connections per node"},
                                    {"max_size", "bytes on disk"},
                                    {"priority", "priority"}}) {
    if (keyspace.contains(field)) {
      text += fmt::format("{}{} {}", text.empty() ? "limits: " : ", ", cell(keyspace, field), unit);
    }
  }
  fmt::print("{}{}", text, text.empty() ? "" : "\n");
}

void print_guarantees(const Json& keyspace) {
  const auto promises = keyspace.find("promises");
  if (promises == keyspace.end()) {
    return;
  }
  fmt::print("  writes: {}\n", cell(*promises, "write"));
  fmt::print("  reads: {}\n", cell(*promises, "read"));
  if (promises->contains("session")) {
    fmt::print("  sessions: {}\n", cell(*promises, "session"));
  }
  fmt::print("  data loss: {}\n", cell(*promises, "loss"));
  fmt::print("  downtime: {}\n", cell(*promises, "outage"));
}

}  // namespace ostraka::cli
