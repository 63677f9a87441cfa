#include "node/lifecycle/standby_parts.h"

#include "cluster/admin/views/standby_view.h"
#include "cluster/link/resp_link.h"
#include "cluster/membership/members.h"
#include "node/fork/fork_isolation.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace ostraka::node {
namespace {

port::Network& network_to_other_clusters(const Environment& environment) {
  return environment.standby_network == nullptr ? environment.network
                                                : *environment.standby_network;
}

standby::Host standby_host_of(NodeContext& node) {
  const Environment& environment = node.environment;
  cluster::ShardAgent& agent = *node.parts.agent;
  port::Network& to_pair = *node.parts.fork->guard(&network_to_other_clusters(environment));
  return {.executor = environment.executor,
          .router = agent.router(),
          .directory = agent.directory(),
          .log = agent.log(),
          .files = environment.files,
          .file_lane = store::Options().blocking_lane,
          .self = node.identity.node,
          .members = [&node] { return cluster::all_members(node.members()); },
          .leads_meta_shard =
              [&node] {
                return node.replica() != nullptr && node.replica()->leads() &&
                       !node.parts.fork->is_isolated();
              },
          .cluster_version =
              [&node] {
                const replica::Replica* const meta_shard = node.replica();
                return meta_shard == nullptr ? model::ClusterVersion()
                                             : meta_shard->cluster_version();
              },
          .refresh_routes = [&agent] { agent.refresh_routes(); },
          .make_link =
              [&node, &to_pair] {
                return link::make_resp_link(node.environment.executor, to_pair,
                                            node.options.standby.login);
              },
          .choose_initial_members = std::bind_front(&cluster::Controller::choose_initial_members,
                                                    &node.parts.control_plane->controller())};
}

}  // namespace

bool has_applied_admission(const NodeContext& node) {
  replica::Replica* const meta_shard = node.replica();
  if (!node.origin.joined || meta_shard == nullptr) {
    return !node.origin.joined;
  }
  const auto applied = meta_shard->state_machine().configuration();
  if (applied == nullptr || std::ranges::count(cluster::all_members(*applied), node.identity.node,
                                               &model::Member::id) == 0) {
    return false;
  }
  node.parts.agent->refresh_routes();  // the map follows the replica with a delay
  return true;
}

std::unique_ptr<standby::Service> make_standby_service(NodeContext& node,
                                                       admin::StatusSource& status) {
  const Environment& environment = node.environment;
  const auto forward = [&node](std::string request, standby::Callback<std::string> on_reply) {
    node.parts.admin->execute({.op = cluster::AdminOp::keyspaces,
                               .name = std::move(request),
                               .address = standby::kControlRequestName},
                              std::move(on_reply));
  };
  // A cluster that calls its primary over TLS expects to be called in the same way.
  const auto find_addresses = [&status, uses_tls = environment.standby_network != nullptr](
                                  standby::Service::OnAddresses on_found) {
    status.cluster_status([uses_tls, found = std::move(on_found)](const std::string& json) mutable {
      found(admin::redis_addresses_in(json, uses_tls));
    });
  };
  // Drawing from the node's generator would change every recorded simulation.
  const std::uint64_t seed = node.options.seed ^ node.identity.incarnation.value();
  return std::make_unique<standby::Service>(standby::Service::Parts{
      .host = standby_host_of(node),
      .plain_network = *node.parts.fork->guard(&environment.network),
      .lock_network = node.parts.fork->guard(environment.lock_network),
      .options = node.options.standby,
      .node_name = node.origin.name,
      .seed = seed,
      .has_applied_admission = [&node] { return has_applied_admission(node); },
      .forward_to_leader = forward,
      .find_addresses = find_addresses});
}

std::unique_ptr<multi_leader::Service> make_site_service(NodeContext& node) {
  const standby::Host host = standby_host_of(node);
  const auto make_link = [&node] {
    return link::make_resp_link(node.environment.executor,
                                network_to_other_clusters(node.environment),
                                node.options.standby.login, multi_leader::kSiteCommand);
  };
  const auto warn = [&log = host.log](const std::string& text) {
    log.write(cluster::LogLevel::warning, text);
  };
  return std::make_unique<multi_leader::Service>(
      multi_leader::Host{.executor = host.executor,
                         .router = host.router,
                         .leads_meta_shard = host.leads_meta_shard,
                         .cluster_version = host.cluster_version,
                         .make_link = make_link,
                         .warn = warn});
}

}  // namespace ostraka::node
