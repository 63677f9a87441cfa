#include "node/redis/slot_view.h"

#include "cluster/membership/wildcard_address.h"
#include "codec/cluster/position.h"
#include "model/replication_descriptor.h"
#include "port/address.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <vector>

namespace ostraka::node {
namespace {

// A node name in Redis Cluster's format. A node that rejoins with a new disk gets a new identifier.
std::string identifier_of(model::NodeId node) { return fmt::format("{:040x}", node.value()); }

// The first slot that begins at or after a shard's bound. A slot that is split between shards is
// advertised only for the shard that holds its beginning.
std::uint16_t slot_at(base::ByteView position, std::uint32_t otherwise) {
  if (position.size() < codec::kSlotBytes) {
    return static_cast<std::uint16_t>(otherwise);
  }
  const unsigned slot = unsigned{static_cast<unsigned char>(position[0])} << 8U |
                        static_cast<unsigned char>(position[1]);
  return static_cast<std::uint16_t>(position.size() > codec::kSlotBytes ? slot + 1 : slot);
}

}  // namespace

HostAndPort split_address(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos) {
    return {};
  }
  HostAndPort out{.host = std::string(port::host_of(address))};
  const char* const end = address.data() + address.size();
  const auto [rest, error] = std::from_chars(address.data() + colon + 1, end, out.port);
  return error == std::errc() && rest == end ? out : HostAndPort{};
}

const model::KeyspaceRecord* SlotView::record() const {
  const auto& keyspaces = parts_.router.map().directory().keyspaces;
  const auto at = std::ranges::find(keyspaces, parts_.keyspace, &model::KeyspaceRecord::name);
  const bool has_slots = at != keyspaces.end() && at->partition == model::Partition::slots &&
                         model::descriptor_of(at->replication).has_shards && !is_hidden(*at) &&
                         at->phase != model::MigrationPhase::filling;
  return has_slots ? &*at : nullptr;
}

std::optional<model::KeyspaceId> SlotView::keyspace() const {
  const model::KeyspaceRecord* keyspace = record();
  return keyspace == nullptr ? std::nullopt : std::optional(keyspace->id);
}

const gateway::resp::SlotMap& SlotView::slots() const {
  if (map_version_ != parts_.reports.changes() || members_ != parts_.store.members().size()) {
    members_ = parts_.store.members().size();
    map_version_ = parts_.reports.changes();
    make();
  }
  return map_;
}

void SlotView::make() const {
  map_ = {};
  std::map<model::NodeId, std::string> addresses{{parts_.self, parts_.address}};
  for (const model::NodeRecord& node : parts_.router.map().directory().nodes) {
    const auto at = node.cluster_addresses.find(parts_.keyspace);
    // The directory keeps the record of a removed node.
    const std::vector<model::Member>& members = parts_.store.members();
    if (at != node.cluster_addresses.end() &&
        std::ranges::find(members, node.id, &model::Member::id) != members.end()) {
      addresses.emplace(node.id, at->second);
    }
  }
  std::map<model::NodeId, std::size_t> places;
  for (const auto& [node, address] : addresses) {
    const HostAndPort where = split_address(address);
    if (node == parts_.self) {
      map_.self = map_.nodes.size();
    }
    places.emplace(node, map_.nodes.size());
    map_.nodes.push_back({.id = identifier_of(node),
                          .host = cluster::is_wildcard(address) ? std::string() : where.host,
                          .port = where.port,
                          .is_reachable = parts_.reports.is_connected(node)});
  }
  const model::KeyspaceRecord* keyspace = record();
  if (keyspace == nullptr) {
    return;
  }
  for (const model::ShardRecord& shard : parts_.router.map().shards(keyspace->id)) {
    const std::uint16_t first = slot_at(shard.bounds.lower, 0);
    const std::uint16_t end = slot_at(shard.bounds.upper, codec::kSlots);
    if (first == end) {
      continue;
    }
    gateway::resp::SlotRange& range = map_.ranges.emplace_back();
    range.first = first;
    range.last = static_cast<std::uint16_t>(end - 1);
    const model::NodeId leader = parts_.reports.leader_of(shard.id);
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      const auto place = places.find(replica_node.node);
      // Clients must not be sent to a dead node. During failover, any node forwards their commands.
      if (place == places.end() || !parts_.reports.is_connected(replica_node.node)) {
        continue;
      }
      if (replica_node.node == leader) {
        range.leader = place->second;
      } else if (!std::ranges::binary_search(shard.log_only_nodes, replica_node.node)) {
        range.replicas.push_back(place->second);
      }
    }
  }
}

}  // namespace ostraka::node
