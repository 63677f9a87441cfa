#include "cli/internal/keyspace_history.h"

#include "cli/internal/admin_client.h"
#include "codec/past.h"
#include "codec/time_text.h"

#include <fmt/format.h>

namespace ostraka::cli {
namespace {

// Turns the text into milliseconds; what is wrong with it, or nothing.
std::string history_to_ms(std::string& text) {
  const std::optional<base::Duration> span =
      text == "0" || text == "off" ? base::Duration() : codec::parse_span(text);
  const auto longest = base::Duration::milliseconds(codec::kPastMsMax);
  if (!span.has_value() || *span > longest) {
    return fmt::format("{} is neither off nor a time of at most {}, as 90s, 10m, 1h or 7d", text,
                       codec::span_text(longest));
  }
  text = std::to_string(span->as_milliseconds());
  return {};
}

std::optional<std::int64_t> ms_in(const nlohmann::ordered_json& keyspace, const char* key) {
  const auto at = keyspace.find(key);
  return at != keyspace.end() && at->is_number_integer() ? std::optional(at->get<std::int64_t>())
                                                         : std::nullopt;
}

}  // namespace

void declare_history(CLI::App& app, std::optional<std::uint64_t>& history_ms) {
  app.add_option("--history", history_ms,
                 "For how long former values are kept, for reads at a time: 10m, 1h, 7d, or off")
      ->type_name("TIME")
      ->transform(CLI::Validator(history_to_ms, ""));
}

std::string history_cell(const nlohmann::ordered_json& keyspace) {
  const std::int64_t ms = ms_in(keyspace, "history_ms").value_or(0);
  return ms <= 0 || ms > codec::kPastMsMax ? "off"
                                           : codec::span_text(base::Duration::milliseconds(ms));
}

void print_history(const nlohmann::ordered_json& keyspace) {
  std::string text = history_cell(keyspace);
  if (cell(keyspace, "partition") == "whole") {
    text += ", for all of databases 0 to 15 that are not cut";
  }
  if (const auto since = ms_in(keyspace, "history_since_ms")) {
    text += "; can be read from " + codec::time_text(base::WallTime::from_milliseconds(*since));
  } else if (keyspace.value("history_in_force", nlohmann::ordered_json()) == false) {
    text += fmt::format("; not yet in force in all shards, see 'ostraka keyspace show {}'",
                        cell(keyspace, "name"));
  }
  fmt::print("history: {}\n", text);
}

}  // namespace ostraka::cli
