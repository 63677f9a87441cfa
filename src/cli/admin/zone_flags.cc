#include "cli/admin/zone_flags.h"

#include "cli/admin/admin_client.h"
#include "cli/terminal/printable.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

// "a=2,b=1" as an object; none if the text has another form or names a zone twice.
std::optional<Json> parse_zone_counts(const std::string& text) {
  Json counts = Json::object();
  if (text.empty()) {
    return counts;
  }
  for (const std::string& item : CLI::detail::split(text, ',')) {
    const std::size_t equals = item.rfind('=');
    if (equals == std::string::npos || counts.contains(item.substr(0, equals))) {
      return std::nullopt;
    }
    std::uint32_t count = 0;
    const char* const end = item.data() + item.size();
    const auto [stop, error] = std::from_chars(item.data() + equals + 1, end, count);
    if (error != std::errc() || stop != end) {
      return std::nullopt;
    }
    counts[item.substr(0, equals)] = count;
  }
  return counts;
}

std::string check_zone_counts(const std::string& text) {
  return parse_zone_counts(text).has_value()
             ? std::string()
             : text + " is invalid: expected ZONE=COUNT for each zone once, such as a=2,b=1";
}

}  // namespace

void ZoneFlags::declare(CLI::App& app) {
  app.add_option("--zone-replicas", zone_replicas_,
                 "Replicas of each shard by zone label, such as a=2,b=2,c=1; sets the replication "
                 "factor; '' for none")
      ->type_name("ZONE=COUNT,...")
      ->check(check_zone_counts);
  app.add_option("--read-replicas", read_replicas_,
                 "Non-voting replicas of each shard in further zones, such as d=1; selects "
                 "--read-policy zone; '' for none")
      ->type_name("ZONE=COUNT,...")
      ->check(check_zone_counts);
}

void ZoneFlags::add_to(Json& body) const {
  if (zone_replicas_.has_value()) {
    body["zone_replicas"] = parse_zone_counts(*zone_replicas_).value_or(Json());
  }
  if (read_replicas_.has_value()) {
    body["read_replicas"] = parse_zone_counts(*read_replicas_).value_or(Json());
  }
}

void print_zones(const Json& keyspace) {
  const Json row = flat(Json::array({keyspace})).front();
  if (keyspace.contains("zone_replicas")) {
    fmt::print("replicas by zone: {}\n", console::printable(cell(row, "zone_replicas")));
  }
  if (keyspace.contains("read_replicas")) {
    fmt::print("read replicas by zone: {}\n", console::printable(cell(row, "read_replicas")));
  }
}

}  // namespace ostraka::cli
