#include "node/redis/sentinel_monitor.h"

#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "node/redis/slot_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

// Longer than an ordinary election, which clients should not notice.
constexpr base::Duration kWithoutMasterMax = base::Duration::seconds(3);

std::string sentinel_id_of(model::NodeId node) { return fmt::format("{:040x}", node.value()); }

std::string status_text(const nlohmann::ordered_json& status, const char* field) {
  const auto at = status.find(field);
  return at != status.end() && at->is_string() ? at->get<std::string>() : std::string();
}

// The port is 0 if the member has no such listener.
HostAndPort address_for_clients(const std::string& listens, const std::string& announce,
                                const model::Member& member) {
  HostAndPort address = split_address(listens);
  if (address.port == 0) {
    return address;
  }
  if (cluster::is_valid_address(announce)) {
    return split_address(announce);
  }
  if (!announce.empty()) {
    address.host = split_address(announce + ":1").host;
  } else if (cluster::is_wildcard(listens)) {
    address.host = split_address(member.peer_address).host;
  }
  return address;
}

}  // namespace

SentinelMonitor::SentinelMonitor(NodeContext& node, gateway::resp::Channels& channels,
                                 std::function<void()> disconnect_clients)
    : node_(node), channels_(channels), disconnect_clients_(std::move(disconnect_clients)) {}

gateway::resp::SentinelTopology SentinelMonitor::topology(bool uses_tls) const {
  gateway::resp::SentinelTopology out{.own_id = sentinel_id_of(node_.identity.node),
                                      .problem = find_problem(),
                                      .quorum = node_.members().voters.size() / 2 + 1};
  model::NodeId leader;
  if (out.problem.empty()) {
    leader = node_.replica()->leader();
    out.term = node_.replica()->protocol().status().term.value();
  }
  std::vector<model::Member> members = cluster::all_members(node_.members());
  std::ranges::sort(members, {}, &model::Member::id);
  for (const model::Member& member : members) {
    const Report report = report_of(member.id);
    HostAndPort address =
        address_for_clients(uses_tls ? report.redis_tls : report.redis, report.announce, member);
    if (address.port == 0) {
      continue;
    }
    // A report may predate the election, but the leader's messages show that it is ready.
    const bool is_master = member.id == leader && report.is_current;
    if (is_master) {
      out.master = out.nodes.size();
      named_masters_[uses_tls ? 1 : 0].insert(fmt::format("{} {}", address.host, address.port));
    }
    out.nodes.push_back({.id = sentinel_id_of(member.id),
                         .host = std::move(address.host),
                         .port = address.port,
                         .is_self = member.id == node_.identity.node,
                         .is_ready = is_master || (report.is_current && report.is_ready)});
  }
  if (out.problem.empty() && !out.master.has_value()) {
    out.problem = fmt::format("the leader has reported no Redis address {} TLS",
                              uses_tls ? "with" : "without");
  }
  return out;
}

SentinelMonitor::Report SentinelMonitor::report_of(model::NodeId member) const {
  if (member != node_.identity.node) {
    const auto found = reports_.find(member);
    return found == reports_.end() ? Report() : found->second;
  }
  Addresses own = node_.addresses();
  return {.redis = std::move(own.redis),
          .redis_tls = std::move(own.redis_tls),
          .announce = node_.options.sentinel_announce,
          .is_ready = find_problem().empty(),
          .is_current = true};
}

std::string SentinelMonitor::find_problem() const {
  const replica::Replica* const meta_shard = node_.replica();
  if (meta_shard == nullptr || !node_.is_ready()) {
    return "this node reaches no leader";
  }
  // A leader steps down only an election timeout after it has lost its quorum.
  const model::Configuration& members = node_.members();
  if (meta_shard->leader() == node_.identity.node &&
      (!reaches_majority_of(members.voters) ||
       (members.is_joint() && !reaches_majority_of(members.voters_outgoing)))) {
    return "this node does not reach a majority of the voters";
  }
  if (node_.parts.standby->record().role != model::ClusterRole::primary) {
    return "this cluster is not the primary of its pair";
  }
  return {};
}

bool SentinelMonitor::reaches_majority_of(const std::vector<model::Member>& voters) const {
  const auto reached = std::ranges::count_if(voters, [this](const model::Member& voter) {
    return node_.parts.agent->reports().is_connected(voter.id);
  });
  return 2 * static_cast<std::size_t>(reached) > voters.size();
}

void SentinelMonitor::on_peer(model::NodeId peer, bool is_connected) {
  // The member may have restarted with other addresses.
  reports_[peer].is_current = false;
  if (is_connected) {
    ask(peer);
  }
}

void SentinelMonitor::tick() {
  poll_members();
  publish_switch(/*uses_tls=*/false);
  publish_switch(/*uses_tls=*/true);
  release_clients_without_master();
}

// Beyond the missing reports, one member per tick is asked, whatever the size of the cluster.
void SentinelMonitor::poll_members() {
  const std::vector<model::Member> members = cluster::all_members(node_.members());
  std::erase_if(reports_, [&members](const auto& entry) {
    return std::ranges::find(members, entry.first, &model::Member::id) == members.end();
  });
  ++next_to_poll_;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const model::NodeId id = members[i].id;
    if (id != node_.identity.node && node_.parts.agent->reports().is_connected(id) &&
        (!reports_[id].is_current || i == next_to_poll_ % members.size())) {
      ask(id);
    }
  }
}

void SentinelMonitor::ask(model::NodeId member) {
  if (std::exchange(reports_[member].is_asked, true)) {
    return;
  }
  node_.parts.admin->request_status(
      member, {}, tasks_.guard(std::bind_front(&SentinelMonitor::on_status, this, member)));
}

void SentinelMonitor::on_status(model::NodeId member, const base::Result<std::string>& status) {
  Report& report = reports_[member];
  report.is_asked = false;
  report.is_ready = false;
  if (!status.has_value()) {
    return;
  }
  const nlohmann::ordered_json json = cluster::parse_flat(*status);
  Report received{.redis = status_text(json, "redis"),
                  .redis_tls = status_text(json, "redis_tls"),
                  .announce = status_text(json, "sentinel_announce"),
                  .is_ready = !status_text(json, "leader").empty(),
                  .is_current = true};
  // A member connects to its peers before it listens for clients.
  if (!received.redis.empty() || !received.redis_tls.empty()) {
    report = std::move(received);
  }
}

void SentinelMonitor::publish_switch(bool uses_tls) {
  const gateway::resp::SentinelTopology now = topology(uses_tls);
  if (!now.master.has_value()) {
    return;
  }
  const gateway::resp::SentinelNode& node = now.nodes[*now.master];
  const std::string master = fmt::format("{} {}", node.host, node.port);
  std::set<std::string> replaced = std::exchange(named_masters_[uses_tls ? 1 : 0], {master});
  replaced.erase(master);
  if (replaced.empty()) {
    return;
  }
  const std::string& previous = *replaced.begin();
  for (const std::string& name : names()) {
    const std::string message = fmt::format("{} {} {}", name, previous, master);
    channels_.deliver_sentinel_event({.channel = "+switch-master", .message = message}, uses_tls);
  }
}

// Clients ask a sentinel again only when their connection breaks. Without this, the clients of a
// node that is cut off from its cluster would stay, and get errors for as long as that lasts.
void SentinelMonitor::release_clients_without_master() {
  const std::string problem = find_problem();
  if (problem.empty()) {
    disconnect_at_ = node_.now() + kWithoutMasterMax;
  } else if (node_.now() >= disconnect_at_) {
    disconnect_at_ = base::Instant::never();
    node_.log(LogLevel::warning,
              problem + "; closing the Redis connections, so that Sentinel clients fail over");
    disconnect_clients_();
  }
}

}  // namespace ostraka::node
