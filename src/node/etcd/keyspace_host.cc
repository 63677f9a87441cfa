#include "node/etcd/keyspace_host.h"

#include "base/hash.h"
#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

// Clients store these identifiers, so the formula must never change. Zero means "none" to them, and
// some parse the identifiers as signed numbers.
std::uint64_t etcd_id(model::ClusterId cluster, const char* kind, std::uint64_t number) {
  const std::uint64_t hash = base::hash64(fmt::format("{} {}", kind, number), cluster.value());
  return std::max<std::uint64_t>(hash >> 1U, 1);
}

std::uint64_t member_id_of(model::ClusterId cluster, model::NodeId node) {
  return etcd_id(cluster, "node", node.value());
}

}  // namespace

KeyspaceHost::KeyspaceHost(Parts parts, model::KeyspaceId keyspace)
    : parts_(std::move(parts)),
      node_(parts_.node),
      keyspace_(keyspace),
      cluster_id_(etcd_id(node_.identity.cluster, "keyspace", keyspace.value())),
      member_id_(member_id_of(node_.identity.cluster, node_.identity.node)) {}

model::ShardId KeyspaceHost::shard_id() const {
  const model::ShardRecord* const shard = node_.parts.router()->map().find(keyspace_, {});
  return shard == nullptr ? model::ShardId() : shard->id;
}

// A quiescent replica and an old report both keep naming a leader that has died.
model::NodeId KeyspaceHost::leader() const {
  const cluster::ShardReports& reports = node_.parts.agent->reports();
  const model::ShardId shard = shard_id();
  if (const model::NodeId known = node_.parts.store->leader(shard);
      !known.is_none() && reports.is_connected(known)) {
    return known;
  }
  const cluster::ReceivedShardReport* const report = reports.recent_report(shard);
  const bool is_current = report != nullptr && report->leader != node_.identity.node &&
                          reports.is_connected(report->leader);
  return is_current ? report->leader : model::NodeId();
}

bool KeyspaceHost::has_leader() { return !leader().is_none(); }

std::string KeyspaceHost::url_of(model::NodeId node) const {
  if (node == node_.identity.node) {
    return parts_.url;  // the directory may not have it yet
  }
  const std::vector<model::NodeRecord>& nodes = node_.parts.router()->map().directory().nodes;
  const auto record = std::ranges::find(nodes, node, &model::NodeRecord::id);
  if (record == nodes.end()) {
    return {};
  }
  const auto url = record->etcd_urls.find(parts_.name);
  return url == record->etcd_urls.end() ? std::string() : url->second;
}

std::vector<gateway::etcd_api::MemberView> KeyspaceHost::members() {
  const model::NodeId leading = leader();
  std::vector<gateway::etcd_api::MemberView> views;
  for (const model::Member& member : cluster::all_members(node_.members())) {
    std::string url = url_of(member.id);
    if (url.empty() && member.id != leading) {
      continue;
    }
    views.push_back({.id = member_id_of(node_.identity.cluster, member.id),
                     .name = member.name,
                     .peer_urls = {"http://" + member.peer_address}});
    if (!url.empty()) {
      views.back().client_urls.push_back(std::move(url));
    }
  }
  return views;
}

gateway::etcd_api::ShardView KeyspaceHost::shard() {
  gateway::etcd_api::ShardView view;
  if (const model::NodeId leading = leader(); !leading.is_none()) {
    view.leader = member_id_of(node_.identity.cluster, leading);
  }
  const model::ShardId id = shard_id();
  const auto& heard = node_.parts.agent->reports().heard();
  if (const auto last = heard.find(id); last != heard.end()) {
    view.size_bytes = last->second.report.bytes;
  }
  if (const replica::Replica* const replica = node_.parts.store->find(id)) {
    const replica::Status status = replica->status();
    view.commit_index = status.protocol.commit.value();
    view.applied_index = status.applied.value();
    view.is_disk_full = status.disk_full;
  }
  return view;
}

std::string KeyspaceHost::random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  for (char& byte : bytes) {
    byte = static_cast<char>(node_.prng.next());
  }
  return bytes;
}

}  // namespace ostraka::node
