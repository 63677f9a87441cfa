#include "cluster/directory/sites_definition.h"

#include "cluster/directory/definition_fields.h"
#include "cluster/membership/members.h"
#include "codec/txn/mvcc.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::uint64_t kSiteRetentionMsUsual = std::uint64_t{24} * 3600 * 1000;
constexpr std::uint64_t kSiteRetentionMsMin = 10'000;
constexpr std::uint64_t kSiteRankMax = 256;

base::Result<std::vector<std::string>> site_names_in(const Json& json) {
  const Json list = json.value("sites", Json());
  if (!list.is_array() || list.empty() || list.size() > model::kSitesMax ||
      !std::ranges::all_of(list, [](const Json& name) { return name.is_string(); })) {
    return invalid_field(
        fmt::format("'sites' must list the names of 1 to {} sites, this one "
                    "included",
                    model::kSitesMax));
  }
  auto names = list.get<std::vector<std::string>>();
  for (const std::string& name : names) {
    OSTRAKA_TRY(check_site_name(name));
    if (std::ranges::count(names, name) > 1) {
      return invalid_field(fmt::format("'sites' lists '{}' twice", name));
    }
  }
  return names;
}

base::Result<std::string> local_site_in(const Json& json, std::vector<std::string> names,
                                        const model::SettingsRecord& settings) {
  if (json.contains("site")) {
    return text_field(json, "site");
  }
  std::erase_if(names, [&](const std::string& name) { return settings.sites.contains(name); });
  if (names.size() != 1) {
    return invalid_field(
        "cannot tell which of the 'sites' this cluster is: add the others with 'ostraka site add', "
        "or name this one with --site");
  }
  return names.front();
}

base::Result<std::uint8_t> place_of_local_site(const model::Sites& sites) {
  const auto own = std::ranges::find(sites.names, sites.local.name);
  if (own == sites.names.end()) {
    return invalid_field(fmt::format("'sites' must include this site, '{}'", sites.local.name));
  }
  return static_cast<std::uint8_t>(own - sites.names.begin());
}

bool keeps_order(std::vector<std::string> before, std::vector<std::string> after) {
  std::erase_if(before, [&](const auto& name) { return std::ranges::count(after, name) == 0; });
  std::erase_if(after, [&](const auto& name) { return std::ranges::count(before, name) == 0; });
  return before == after;
}

}  // namespace

base::Status check_site_name(std::string_view name) {
  if (!is_valid_name(name) || name.size() > model::kSiteNameBytesMax) {
    return invalid_field(
        fmt::format("the name of a site must be 1 to {} letters, digits, '.', "
                    "'_' or '-'",
                    model::kSiteNameBytesMax));
  }
  return {};
}

base::Status take_sites(Json& json, const model::SettingsRecord& settings,
                        model::KeyspaceRecord& record) {
  if (json.value("replication", Json()) != model::kMultiLeaderName) {
    return {};
  }
  // The cells of a key must stay in its shard, which only a whole slot guarantees.
  if (json.value("partition", Json("slots")) != "slots" ||
      json.value("split_tags", Json()) == true || json.value("api", Json("redis")) != "redis") {
    return invalid_field(
        "a multi-leader keyspace has the Redis API and the partition 'slots', without "
        "'split_tags'");
  }
  model::Sites& sites = record.sites;
  OSTRAKA_ASSIGN(sites.names, site_names_in(json));
  OSTRAKA_ASSIGN(sites.local.name, local_site_in(json, sites.names, settings));
  OSTRAKA_ASSIGN(const std::uint8_t place, place_of_local_site(sites));
  OSTRAKA_ASSIGN(const std::uint64_t rank,
                 number_field(json, "site_rank", place + 1U, place + 1U, kSiteRankMax));
  sites.local.rank = static_cast<std::uint8_t>(rank - 1);
  OSTRAKA_TRY(read_choice(json, "topology", model::kTopologyNames, sites.topology));
  OSTRAKA_TRY(read_choice(json, "conflict", model::kConflictPolicyNames, sites.local.policy));
  OSTRAKA_ASSIGN(const std::uint64_t retention_ms,
                 number_field(json, "site_retention_ms", kSiteRetentionMsUsual, kSiteRetentionMsMin,
                              codec::kRetentionMsMax));
  sites.local.retention_s = static_cast<std::uint32_t>(retention_ms / 1000);
  json.erase("replication");
  return {};
}

base::Status alter_sites(const Json& json, model::KeyspaceRecord& record) {
  model::Sites& sites = record.sites;
  if (!sites.is_multi_leader() || !json.contains("sites")) {
    return {};
  }
  const std::vector<std::string> before = sites.names;
  OSTRAKA_ASSIGN(sites.names, site_names_in(json));
  OSTRAKA_ASSIGN(const std::uint8_t place, place_of_local_site(sites));
  if (sites.local.policy == model::ConflictPolicy::site_priority &&
      (place > sites.local.rank || !keeps_order(before, sites.names))) {
    return invalid_field(
        fmt::format("with site-priority, 'sites' must keep its order and '{}' must stay among the "
                    "first {}, because its writes carry that rank: add new sites at the end",
                    sites.local.name, sites.local.rank + 1));
  }
  return {};
}

base::Status check_sites(const model::Directory& directory, const model::KeyspaceRecord& record) {
  if (!record.sites.is_multi_leader()) {
    return {};
  }
  for (const std::string& neighbour : record.sites.neighbours()) {
    if (!directory.settings.sites.contains(neighbour)) {
      return invalid_field(fmt::format(
          "site '{0}' has no address here: run 'ostraka site add {0} HOST:PORT'", neighbour));
    }
  }
  const auto others = std::ranges::count_if(directory.keyspaces, [&record](const auto& each) {
    return each.sites.is_multi_leader() && each.id != record.id;
  });
  if (std::cmp_greater_equal(others, model::kMultiLeaderKeyspacesMax)) {
    return invalid_field(fmt::format("a cluster has at most {} multi-leader keyspaces",
                                     model::kMultiLeaderKeyspacesMax));
  }
  return {};
}

}  // namespace ostraka::cluster
