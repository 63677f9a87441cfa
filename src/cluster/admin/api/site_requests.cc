// Administrative requests about the sites of multi-leader keyspaces.
#include "cluster/admin/api/handlers.h"
#include "cluster/directory/sites_definition.h"
#include "cluster/json_text.h"
#include "cluster/multi_leader/service.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/version_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t kKnownSitesMax = 64;
// Indexed by multi_leader::LinkStatus::State.
constexpr std::array kLinkStateNames{"connecting", "copying", "following", "failing"};

template <typename Number>
Json number_or_null(const std::optional<Number>& number) {
  return number.has_value() ? Json(*number) : Json();
}

Json view_of_link(const multi_leader::LinkStatus& link) {
  return {{"site", link.site},
          {"state", kLinkStateNames.at(std::to_underlying(link.state))},
          {"lag_ms", number_or_null(link.lag_ms)},
          {"clock_offset_ms", number_or_null(link.clock_offset_ms)},
          {"conflicts", link.conflicts},
          {"error", link.error.empty() ? Json() : Json(link.error)}};
}

Json view_of_sites(const model::KeyspaceRecord& keyspace, multi_leader::KeyspaceStatus status,
                   model::ClusterRole role) {
  Json links = Json::array();
  for (const std::string& neighbour : keyspace.sites.neighbours()) {
    const auto link = std::ranges::find(status.links, neighbour, &multi_leader::LinkStatus::site);
    const char* const reason =
        role == model::ClusterRole::primary ? "" : "this cluster is not the primary of its pair";
    links.push_back(view_of_link(
        link != status.links.end() ? *link
                                   : multi_leader::LinkStatus{.site = neighbour, .error = reason}));
  }
  return {{"name", keyspace.name},
          {"site", keyspace.sites.local.name},
          {"links", std::move(links)},
          {"tombstones", number_or_null(status.tombstones)},
          {"conflicted_keys", number_or_null(status.conflicted_keys)}};
}

base::Result<std::vector<std::string>> site_addresses_in(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  std::vector<std::string> addresses;
  const Json list = json.is_object() ? json.value("addresses", Json()) : Json();
  for (const Json& address : list.is_array() ? list : Json::array()) {
    addresses.push_back(address.is_string() ? address.get<std::string>() : std::string());
  }
  OSTRAKA_TRY(standby::check_peer_addresses(addresses, "addresses"));
  return addresses;
}

}  // namespace

Reply list_sites(const RequestContext& context, const model::Directory& directory) {
  Json view{{"sites", Json::array()}, {"keyspaces", Json::array()}};
  for (const auto& [name, addresses] : directory.settings.sites) {
    view["sites"].push_back({{"name", name}, {"addresses", addresses}});
  }
  const std::vector<multi_leader::KeyspaceStatus> running = context.parts().sites.status();
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.sites.is_multi_leader()) {
      const auto status =
          std::ranges::find(running, keyspace.name, &multi_leader::KeyspaceStatus::name);
      view["keyspaces"].push_back(view_of_sites(
          keyspace, status != running.end() ? *status : multi_leader::KeyspaceStatus(),
          directory.standby.role));
    }
  }
  return cluster::to_text(view);
}

port::Task<Reply> add_site(RequestContext* context, std::string body, cluster::ReadDirectory now) {
  OSTRAKA_CO_TRY(cluster::require_version(context->version(), model::kClusterVersionMultiLeader,
                                          "multi-leader replication needs"));
  const std::string name = name_in(body);
  OSTRAKA_CO_TRY(cluster::check_site_name(name));
  OSTRAKA_CO_ASSIGN(now.directory.settings.sites[name], site_addresses_in(body));
  if (now.directory.settings.sites.size() > kKnownSitesMax) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         fmt::format("a cluster knows at most {} sites", kKnownSitesMax));
  }
  OSTRAKA_CO_TRY(co_await context->write_record(now, now.directory.settings));
  co_return list_sites(*context, now.directory);
}

port::Task<Reply> remove_site(RequestContext* context, std::string body,
                              cluster::ReadDirectory now) {
  const std::string name = name_in(body);
  if (now.directory.settings.sites.erase(name) == 0) {
    co_return base::fail(base::ErrorCode::not_found, fmt::format("no site is named '{}'", name));
  }
  for (const model::KeyspaceRecord& keyspace : now.directory.keyspaces) {
    if (std::ranges::count(keyspace.sites.neighbours(), name) > 0) {
      co_return base::fail(base::ErrorCode::invalid_argument,
                           fmt::format("keyspace '{0}' has the site '{1}': first remove it with "
                                       "'ostraka keyspace alter {0} --sites'",
                                       keyspace.name, name));
    }
  }
  OSTRAKA_CO_TRY(co_await context->write_record(now, now.directory.settings));
  co_return list_sites(*context, now.directory);
}

}  // namespace ostraka::admin
