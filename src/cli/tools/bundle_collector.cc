#include "cli/tools/bundle_collector.h"

#include "cli/client/endpoint_errors.h"
#include "cli/client/http_client.h"
#include "cli/commands.h"
#include "port/address.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t kBundleReplyBytesMax = std::size_t{64} << 20;

// The paths that the leader answers. Users, slow commands and logs are left out: they quote
// password hashes, keys or values.
constexpr std::array kClusterPaths{"/admin/members",   "/admin/cluster", "/admin/nodes",
                                   "/admin/keyspaces", "/admin/shards",  "/admin/standby",
                                   "/admin/sites",     "/admin/stores"};
// Shard bounds are keys, too.
constexpr std::array kFieldsWithKeys{"range", "hot_key", "hot_keys", "split_at"};

void remove_keys(Json& reply) {
  for (Json& rows : reply) {
    for (Json& row : rows) {
      for (const char* field : kFieldsWithKeys) {
        if (row.is_object() && row.contains(field) && !row[field].is_null()) {
          row[field] = "(redacted)";
        }
      }
    }
  }
}

// Empty unless the page is a node's metrics. The name becomes a folder, so it is checked.
std::string node_name_in(std::string_view metrics) {
  constexpr std::string_view kLabel = "node=\"";
  const std::size_t label = metrics.find(kLabel, metrics.find("\nostraka_build_info{"));
  if (label == std::string_view::npos) {
    return {};
  }
  metrics.remove_prefix(label + kLabel.size());
  const std::string_view name = metrics.substr(0, metrics.find('"'));
  const bool is_safe = name.size() <= 100 && name != "." && name != ".." &&
                       std::ranges::none_of(name, [](char c) { return c == '/' || c <= ' '; });
  return is_safe ? std::string(name) : std::string();
}

bool is_loopback_address(const std::string& address) {
  const std::string_view host = port::host_of(address);
  return host.starts_with("127.") || host == "::1" || host == "localhost";
}

// Empty if the member does not listen there.
std::string http_address_of(const Json& member, bool uses_tls) {
  const std::string listens = cell(member, uses_tls ? "http_tls" : "http");
  if (!listens.contains(':')) {
    return {};
  }
  const std::string_view host = port::host_of(listens);
  const std::string peer = cell(member, "peer");
  return host == "0.0.0.0" || host == "::"
             ? peer.substr(0, peer.rfind(':')) + listens.substr(listens.rfind(':'))
             : listens;
}

}  // namespace

void BundleCollector::collect(const std::vector<client::ListedEndpoint>& listed) {
  for (const client::ListedEndpoint& endpoint : listed) {
    if (std::string reason = visit({.endpoint = endpoint}); !reason.empty()) {
      problems_.push_back(std::move(reason));
    }
  }
  // visit() appends the members that it learns of.
  for (std::size_t i = 0; i < found_.size(); ++i) {
    const Target target = found_[i];
    if (!answered_.contains(target.name)) {
      std::string reason = visit(target);
      members_[target.name] = std::move(reason);
    }
  }
  for (const auto& [name, reason] : members_) {
    if (!answered_.contains(name)) {
      problems_.push_back(fmt::format("node {} did not answer: {}", name, reason));
    }
  }
  if (!answered_.empty()) {
    collect_cluster();
  }
}

std::string BundleCollector::visit(const Target& target) {
  const std::string& address = target.endpoint.address;
  const auto credentials = flags_.tls.load_for(target.endpoint);
  if (!credentials.has_value()) {
    return credentials.error().context;
  }
  // The metrics need no password, and show who answers before a password is sent.
  const auto metrics = client::http_call(
      address,
      {.path = "/metrics", .tls = credentials->get(), .answer_bytes_max = kBundleReplyBytesMax},
      client::kResponseTimeout);
  if (!metrics.has_value()) {
    return client::error_message_about(
        address, metrics.error(),
        {.example = "127.0.0.1:8379", .kind = "HTTP", .uses_tls = *credentials != nullptr});
  }
  const std::string name = metrics->status == 200 ? node_name_in(metrics->body) : std::string();
  if (name.empty() || (!target.name.empty() && name != target.name)) {
    return fmt::format("{} is not the HTTP port of {}", address,
                       target.name.empty() ? "a node" : "that node");
  }
  if (!answered_.insert(name).second) {
    return {};
  }
  const std::string folder = "nodes/" + name;
  archive_.add("ostraka-debug/" + folder, "metrics.txt", metrics->body);
  save_json(target.endpoint, "/admin/flags", folder);
  if (const Json status = save_json(target.endpoint, "/status", folder); status.is_object()) {
    client::ListedEndpoint source = target.endpoint;
    source.uses_tls = *credentials != nullptr;
    note_members(status, source);
    if (cell(status, "leader") != "-") {
      with_leader_.push_back(std::move(source));
    }
  }
  return {};
}

// The other members are asked like the source: a password for HTTPS is never sent in plaintext.
void BundleCollector::note_members(const Json& status, const client::ListedEndpoint& source) {
  for (const Json& member : status.value("nodes", Json::array())) {
    const std::string name = cell(member, "name");
    if (std::ranges::count(found_, name, &Target::name) != 0) {
      continue;
    }
    Target target{.endpoint = source, .name = name};
    target.endpoint.address = http_address_of(member, *source.uses_tls);
    const bool is_local =
        is_loopback_address(source.address) && is_loopback_address(cell(member, "peer"));
    if (cell(member, "reachable") != "yes") {
      members_.try_emplace(name,
                           "the other nodes cannot reach it; if it runs, add it to --endpoint");
    } else if (target.endpoint.address.empty()) {
      members_[name] = *source.uses_tls ? "it has no HTTPS port" : "it has no plaintext HTTP port";
    } else if (is_loopback_address(target.endpoint.address) && !is_local) {
      members_[name] = "its HTTP port is on loopback; add a tunnel to it to --endpoint";
    } else {
      members_.try_emplace(name);
      found_.push_back(std::move(target));
    }
  }
}

void BundleCollector::collect_cluster() {
  if (with_leader_.empty()) {
    problems_.emplace_back(
        "keyspaces, shards and cluster settings are missing: no leader is known");
    return;
  }
  for (const char* path : kClusterPaths) {
    save_json(with_leader_.front(), path, "cluster");
  }
}

Json BundleCollector::save_json(const client::ListedEndpoint& endpoint, const std::string& path,
                                const std::string& folder) {
  AdminEndpoint node = flags_;
  node.address = endpoint.address;
  if (endpoint.uses_tls.has_value()) {
    node.address.insert(0, *endpoint.uses_tls ? "https://" : "http://");
  }
  if (!endpoint.password.empty()) {
    node.user = endpoint.user;
    node.password = endpoint.password;
  }
  Answer answer = request_quietly(node, {.path = path, .answer_bytes_max = kBundleReplyBytesMax});
  const std::string file = path.substr(path.rfind('/') + 1) + ".json";
  if (answer.code != kExitOk) {
    problems_.push_back(fmt::format("{}/{} is missing: {}", folder, file, answer.error_message));
    return {};
  }
  remove_keys(answer.json);
  archive_.add("ostraka-debug/" + folder, file,
               answer.json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n");
  return std::move(answer.json);
}

}  // namespace ostraka::cli
