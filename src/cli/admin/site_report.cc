#include "cli/admin/site_report.h"

#include "cli/admin/admin_client.h"

#include <fmt/format.h>

#include <cmath>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

Json list_in(const Json& object, const char* key) {
  const Json list = object.is_object() ? object.value(key, Json()) : Json();
  return list.is_array() ? list : Json::array();
}

// Differences of up to a second are harmless.
std::string clock_remark(const Json& link) {
  const Json offset_ms = link.is_object() ? link.value("clock_offset_ms", Json()) : Json();
  const double seconds = offset_ms.is_number() ? offset_ms.get<double>() / 1000 : 0;
  if (std::abs(seconds) <= 1) {
    return {};
  }
  return fmt::format("; its clock is {:.1f} s {} this site's: check the time service of both",
                     std::abs(seconds), seconds > 0 ? "ahead of" : "behind");
}

}  // namespace

std::string site_lines(const Json& sites) {
  std::string text;
  for (const Json& keyspace : list_in(sites, "keyspaces")) {
    for (const Json& link : list_in(keyspace, "links")) {
      const std::string lag = cell(link, "lag_ms");
      const std::string error = cell(link, "error");
      text += fmt::format("keyspace {}, site {}: {}, lag {}, conflicts {}{}{}\n",
                          cell(keyspace, "name"), cell(link, "site"), cell(link, "state"),
                          lag == "-" ? "unknown" : lag + " ms", cell(link, "conflicts"),
                          clock_remark(link), error == "-" ? "" : "; " + error);
    }
  }
  return text;
}

void print_sites(const Json& sites) {
  if (list_in(sites, "sites").empty()) {
    fmt::print("no other sites: add one with 'ostraka site add NAME HOST:PORT'\n");
  } else {
    print_table(flat(list_in(sites, "sites")), {"name", "addresses"});
  }
  for (const Json& keyspace : list_in(sites, "keyspaces")) {
    fmt::print("\nkeyspace {} at site {}: keys with a conflict {}, tombstones {}\n",
               cell(keyspace, "name"), cell(keyspace, "site"), cell(keyspace, "conflicted_keys"),
               cell(keyspace, "tombstones"));
    fmt::print("{}", site_lines({{"keyspaces", Json::array({keyspace})}}));
  }
}

}  // namespace ostraka::cli
