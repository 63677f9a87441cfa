#include "cluster/admin/api/site_requests.h"

#include "cluster/directory/sites_definition.h"
#include "cluster/json_text.h"
#include "cluster/standby/roles/control_messages.h"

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

base::Status add_site(const std::string& body, model::SettingsRecord& settings) {
  const std::string name = name_in(body);
  OSTRAKA_TRY(cluster::check_site_name(name));
  OSTRAKA_ASSIGN(settings.sites[name], site_addresses_in(body));
  if (settings.sites.size() > kKnownSitesMax) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("a cluster knows at most {} sites", kKnownSitesMax));
  }
  return {};
}

}  // namespace

std::string SiteRequests::text_of(const model::Directory& directory) const {
  Json view{{"sites", Json::array()}, {"keyspaces", Json::array()}};
  for (const auto& [name, addresses] : directory.settings.sites) {
    view["sites"].push_back({{"name", name}, {"addresses", addresses}});
  }
  const std::vector<multi_leader::KeyspaceStatus> running = service_.status();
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

void SiteRequests::show(const std::string& /*body*/, cluster::ReadDirectory now, OnReply on_reply) {
  on_reply(text_of(now.directory));
}

void SiteRequests::store(const cluster::ReadDirectory& now, OnReply on_reply) {
  cluster::DirectoryChange change;
  change.put(now.directory.settings);
  context_.write(change, now, text_of(now.directory), std::move(on_reply));
}

void SiteRequests::add(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const base::Status supported = context_.check_multi_leader_version();
  const base::Status added =
      supported.has_value() ? add_site(body, now.directory.settings) : supported;
  added.has_value() ? store(now, std::move(on_reply)) : on_reply(std::unexpected(added.error()));
}

void SiteRequests::remove(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  if (now.directory.settings.sites.erase(name) == 0) {
    on_reply(base::fail(base::ErrorCode::not_found, fmt::format("no site is named '{}'", name)));
    return;
  }
  for (const model::KeyspaceRecord& keyspace : now.directory.keyspaces) {
    if (std::ranges::count(keyspace.sites.neighbours(), name) > 0) {
      on_reply(base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("keyspace '{0}' has the site '{1}': first remove it with "
                                      "'ostraka keyspace alter {0} --sites'",
                                      keyspace.name, name)));
      return;
    }
  }
  store(now, std::move(on_reply));
}

}  // namespace ostraka::admin
