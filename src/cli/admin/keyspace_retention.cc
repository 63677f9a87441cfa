#include "cli/admin/keyspace_retention.h"

#include "cli/admin/admin_client.h"
#include "codec/time_text.h"
#include "codec/txn/mvcc.h"
#include "model/directory.h"

#include <fmt/format.h>

namespace ostraka::cli {
namespace {

constexpr std::int64_t kCompactAfterMsMax = std::int64_t{365} * 24 * 3'600'000;  // as in the server

// Validates a duration or "off", and converts it to milliseconds.
CLI::Validator span_or_off(std::int64_t longest_ms, const char* examples) {
  const auto longest = base::Duration::milliseconds(longest_ms);
  const auto to_ms = [longest, examples](std::string& text) {
    const std::optional<base::Duration> span =
        text == "0" || text == "off" ? base::Duration() : codec::parse_span(text);
    if (!span.has_value() || *span > longest) {
      return fmt::format("{} is invalid: expected off or a duration of at most {}, such as {}",
                         text, codec::span_text(longest), examples);
    }
    text = std::to_string(span->as_milliseconds());
    return std::string();
  };
  return {to_ms, ""};
}

std::optional<std::int64_t> ms_in(const nlohmann::ordered_json& keyspace, const char* key) {
  const auto at = keyspace.find(key);
  return at != keyspace.end() && at->is_number_integer() ? std::optional(at->get<std::int64_t>())
                                                         : std::nullopt;
}

}  // namespace

void declare_history(CLI::App& app, std::optional<std::uint64_t>& history_ms) {
  app.add_option("--history", history_ms,
                 "Retention period of old MVCC versions, for historical reads: 10m, 1h, 7d, or off")
      ->type_name("TIME")
      ->transform(span_or_off(codec::kRetentionMsMax, "90s, 10m, 1h or 7d"));
}

void declare_changes(CLI::App& app, std::optional<std::uint64_t>& changes_ms) {
  app.add_option("--changes", changes_ms,
                 "Record a change stream and retain it for this period: 1h, 24h, 7d, or off, which "
                 "deletes the recorded changes")
      ->type_name("TIME")
      ->transform(span_or_off(codec::kRetentionMsMax, "1h, 24h or 7d"));
}

void declare_commit_wait(CLI::App& app, std::optional<std::uint64_t>& wait_ms) {
  app.add_option("--commit-wait", wait_ms,
                 "Delay commits by this duration so that snapshots reflect real-time order: the "
                 "maximum clock skew plus 2ms, or off")
      ->type_name("TIME")
      ->transform(span_or_off(model::kCommitWaitMsMax, "5ms"));
}

void declare_compact_after(CLI::App& app, std::optional<std::uint64_t>& age_ms) {
  app.add_option("--compact-after", age_ms,
                 "etcd API: compact revisions that are older than this, or off to leave compaction "
                 "to clients (default: 1h)")
      ->type_name("TIME")
      ->transform(span_or_off(kCompactAfterMsMax, "10m, 1h or 7d"));
}

std::string history_cell(const nlohmann::ordered_json& keyspace) {
  const std::int64_t ms = ms_in(keyspace, "history_ms").value_or(0);
  return ms <= 0 || ms > codec::kRetentionMsMax
             ? "off"
             : codec::span_text(base::Duration::milliseconds(ms));
}

void print_history(const nlohmann::ordered_json& keyspace) {
  std::string text = history_cell(keyspace);
  if (cell(keyspace, "partition") == "whole") {
    text += ", shared by all unsharded databases 0 to 15";
  }
  if (const auto since = ms_in(keyspace, "history_since_ms")) {
    text += "; readable from " + codec::time_text(base::WallTime::from_milliseconds(*since));
  } else if (keyspace.value("history_in_force", nlohmann::ordered_json()) == false) {
    text += fmt::format("; not yet active on all shards, see 'ostraka keyspace show {}'",
                        cell(keyspace, "name"));
  }
  fmt::print("history: {}\n", text);
}

void print_change_stream(const nlohmann::ordered_json& keyspace) {
  const std::optional<std::int64_t> ms = ms_in(keyspace, "changes_ms");
  if (!ms.has_value()) {
    return;
  }
  std::string text = *ms <= 0 || *ms > codec::kRetentionMsMax
                         ? "off"
                         : "retained for " + codec::span_text(base::Duration::milliseconds(*ms));
  if (const auto since = ms_in(keyspace, "changes_since_ms")) {
    text += "; complete after " + codec::time_text(base::WallTime::from_milliseconds(*since));
  } else if (keyspace.value("changes_in_force", nlohmann::ordered_json()) == false) {
    text += fmt::format("; not yet active on all shards, see 'ostraka keyspace show {}'",
                        cell(keyspace, "name"));
  }
  fmt::print("change stream: {}\n", text);
}

void print_commit_wait(const nlohmann::ordered_json& keyspace) {
  if (const std::int64_t ms = ms_in(keyspace, "commit_wait_ms").value_or(0); ms > 0) {
    fmt::print(
        "commit wait: {}ms; snapshots reflect real-time order while this exceeds the clock skew by "
        "2ms\n",
        ms);
  }
}

void print_compaction(const nlohmann::ordered_json& keyspace) {
  const std::int64_t ms = ms_in(keyspace, "compact_after_ms").value_or(0);
  const bool is_on = ms > 0 && ms <= kCompactAfterMsMax;
  fmt::print("automatic compaction: {}\n",
             is_on ? "after " + codec::span_text(base::Duration::milliseconds(ms)) : "off");
}

}  // namespace ostraka::cli
