#include "node/etcd/etcd_endpoint.h"

#include "base/assert.h"
#include "cluster/directory/etcd_definition.h"
#include "gateway/etcd/unavailable_server.h"
#include "node/etcd/etcd_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

port::Network& network_for_etcd(const Environment& environment) {
  return environment.etcd_network == nullptr ? environment.network : *environment.etcd_network;
}

// The cluster creates the default keyspace along with the first URL for it.
bool awaits_creation(const model::Directory& directory, const std::string& name) {
  return name == cluster::kDefaultEtcdKeyspace &&
         std::ranges::none_of(directory.nodes, [&name](const model::NodeRecord& node) {
           return node.etcd_urls.contains(name);
         });
}

}  // namespace

struct EtcdEndpoint::Serving {
  Serving(NodeContext& node, KeyspaceHost::Parts parts,
          const gateway::etcd_api::ServerOptions& options)
      : host(std::move(parts), options.services.keyspace),
        metrics(node, host),
        server(node.environment.executor, *node.environment.http2, node.parts.standby->gate(), host,
               options) {}

  KeyspaceHost host;
  MemberMetrics metrics;
  gateway::etcd_api::Server server;
};

EtcdEndpoint::EtcdEndpoint(Parts parts)
    : parts_(std::move(parts)),
      node_(parts_.node),
      listener_(network_for_etcd(node_.environment)) {}

EtcdEndpoint::~EtcdEndpoint() = default;

base::Status EtcdEndpoint::listen(const std::string& address) {
  OSTRAKA_TRY(listener_.bind(address));
  const EtcdOptions& options = node_.options.etcd;
  const auto given = options.advertise.find(parts_.name);
  url_ = given != options.advertise.end()
             ? given->second
             : (options.is_https ? "https://" : "http://") + node_.reached_at(listener_.address());
  follow_directory();
  return {};
}

KeyspaceHost::Parts EtcdEndpoint::host_parts() const {
  return {.node = node_, .name = parts_.name, .url = url_, .metrics_text = [this] {
            return metrics_text();
          }};
}

std::string EtcdEndpoint::metrics_text() const {
  base::MetricsText member;
  if (serving_ != nullptr) {
    serving_->metrics.append(serving_->server.stats(), member);
  }
  return parts_.metrics_text() + member.text();
}

void EtcdEndpoint::tick() {
  if (serving_ != nullptr) {
    serving_->metrics.tick();
  }
}

model::KeyspaceId EtcdEndpoint::wanted_keyspace() const {
  const model::KeyspaceRecord* const record = node_.parts.router()->map().named(parts_.name);
  const bool can_serve =
      !node_.removed && record != nullptr && record->api == model::KeyspaceApi::etcd;
  return can_serve ? record->id : model::KeyspaceId();
}

std::string EtcdEndpoint::why_unavailable() const {
  const router::ClusterRouter& router = *node_.parts.router();
  const std::string& name = parts_.name;
  if (node_.removed) {
    return "ostraka: this node was removed from its cluster";
  }
  if (const model::KeyspaceRecord* const record = router.map().named(name);
      record != nullptr && record->api != model::KeyspaceApi::etcd) {
    return fmt::format("ostraka: keyspace '{}' has the Redis API; give --etcd another name", name);
  }
  if (!router.knows_databases() || router.map().named(name) != nullptr) {
    return fmt::format(
        "ostraka: keyspace '{}' is not known yet: this node is waiting for its cluster", name);
  }
  if (const base::Status known = cluster::check_etcd_version(node_.replica()->cluster_version());
      !known.has_value()) {
    return "ostraka: " + known.error().context;
  }
  if (awaits_creation(router.map().directory(), name)) {
    return fmt::format("ostraka: keyspace '{}' is being created", name);
  }
  return fmt::format(
      "ostraka: keyspace '{0}' does not exist; create it with 'ostraka keyspace create {0} --api "
      "etcd'",
      name);
}

void EtcdEndpoint::follow_directory() {
  const model::KeyspaceId wanted = wanted_keyspace();
  const bool is_current =
      serving_ != nullptr ? serving_->host.keyspace() == wanted : unavailable_ && wanted.is_none();
  if (is_draining_ || is_current) {
    return;
  }
  dismiss_server();
  parts_.options.services.keyspace = wanted;
  parts_.options.services.is_standby = [&node = node_, wanted] {
    const base::Status access = node.parts.standby->check_access(wanted, /*is_write=*/true);
    return !access.has_value() && access.error().code == base::ErrorCode::read_only;
  };
  base::Result<std::string> listening;
  if (wanted.is_none()) {
    KeyspaceHost host(host_parts(), wanted);
    unavailable_ =
        gateway::etcd_api::make_unavailable_server({.executor = node_.environment.executor,
                                                    .http2 = *node_.environment.http2,
                                                    .router = *node_.parts.router(),
                                                    .host = host,
                                                    .options = parts_.options},
                                                   [this] { return why_unavailable(); });
    listening = unavailable_->listen(listener_, address());
  } else {
    gateway::etcd_api::ServerOptions options = parts_.options;
    gateway::KeyspaceAccount& account =
        node_.admission.account(node_.parts.router()->map().keyspace(wanted)->database);
    options.transport.admission = &node_.admission;
    options.transport.account = &account;
    options.services.is_full = [&account] { return account.is_full(); };
    serving_ = std::make_unique<Serving>(node_, host_parts(), options);
    listening = serving_->server.listen(listener_, address());
    node_.log(LogLevel::info,
              fmt::format("serving the etcd keyspace '{}' on {}", parts_.name, address()));
  }
  OSTRAKA_ASSERT(listening.has_value(), "the address is already bound");
}

// Either way the clients lose their connections, and reach the next server when they reconnect.
void EtcdEndpoint::dismiss_server() {
  unavailable_.reset();
  if (serving_ == nullptr) {
    return;
  }
  node_.log(LogLevel::warning,
            fmt::format("no longer serving the etcd keyspace '{}': {}", parts_.name,
                        node_.removed ? "this node was removed" : "it was dropped"));
  const auto dismissed = dismissed_.insert(dismissed_.end(), std::move(serving_));
  (*dismissed)->server.drain(node_.now() + node_.options.drain_limit, [this, dismissed] {
    dismissed_.erase(dismissed);
  });
}

void EtcdEndpoint::drain(base::Instant deadline, port::Closure on_drained) {
  is_draining_ = true;
  listener_.unbind();
  unavailable_.reset();
  if (serving_ == nullptr) {
    on_drained();
  } else {
    serving_->server.drain(deadline, std::move(on_drained));
  }
}

gateway::etcd_api::ServerStats EtcdEndpoint::stats() const {
  return serving_ == nullptr ? gateway::etcd_api::ServerStats() : serving_->server.stats();
}

}  // namespace ostraka::node
