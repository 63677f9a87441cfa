// CLUSTER and ASKING: the topology commands that Redis Cluster clients use to choose a node.
#include "codec/cluster/position.h"
#include "gateway/resp/cluster/slot_owners.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;
using Master = std::optional<std::size_t>;

// The slot map as this client sees it. On an ordinary address, writes an error and returns nullopt.
std::optional<SlotMap> find_map(const LocalContext& context, RespWriter& reply) {
  const ClusterView* cluster = context.server.options.cluster;
  if (cluster == nullptr) {
    reply.error(text::kNoCluster);
    return std::nullopt;
  }
  SlotMap map = cluster->slots();
  for (ClusterNode& node : map.nodes) {
    node.host = std::string(host_for(node, context.client.address));
  }
  return map;
}

void write_node(const ClusterNode& node, RespWriter& reply) {
  reply.array(4);
  reply.bulk(node.host);
  reply.integer(node.port);
  reply.bulk(node.id);
  reply.map(0);  // further endpoints
}

void write_shard_node(const ClusterNode& node, bool is_master, RespWriter& reply) {
  reply.map(7);
  reply.bulk("id");
  reply.bulk(node.id);
  reply.bulk("port");
  reply.integer(node.port);
  reply.bulk("ip");
  reply.bulk(node.host);
  reply.bulk("endpoint");
  reply.bulk(node.host);
  reply.bulk("role");
  reply.bulk(is_master ? "master" : "replica");
  reply.bulk("replication-offset");
  reply.integer(0);
  reply.bulk("health");
  reply.bulk(node.is_reachable ? "online" : "fail");
}

// A master's slots and its replicas.
void write_shard(const SlotMap& map, const SlotOwners& owners, std::size_t master,
                 RespWriter& reply) {
  std::vector<std::uint16_t> slots;
  for (const OwnedSlots& part : owners.slots) {
    if (part.owner == master) {
      slots.insert(slots.end(), {part.first, part.last});
    }
  }
  reply.map(2);
  reply.bulk("slots");
  reply.array(slots.size());
  for (const std::uint16_t slot : slots) {
    reply.integer(slot);
  }
  reply.bulk("nodes");
  reply.array(1 + static_cast<std::size_t>(std::ranges::count(owners.master_of, master)));
  write_shard_node(map.nodes[master], true, reply);
  for (std::size_t node = 0; node < map.nodes.size(); ++node) {
    if (owners.master_of[node] == master) {
      write_shard_node(map.nodes[node], false, reply);
    }
  }
}

std::string describe_node(const SlotMap& map, const SlotOwners& owners, std::size_t index) {
  const ClusterNode& node = map.nodes[index];
  const std::optional<std::size_t> master = owners.master_of[index];
  // The cluster bus port, ping times and epochs are placeholders: there is no cluster bus.
  std::string line =
      fmt::format("{} {}:{}@0 {}{}{} {} 0 0 0 {}", node.id, node.host, node.port,
                  index == map.self ? "myself," : "", master ? "slave" : "master",
                  node.is_reachable ? "" : ",fail", master ? map.nodes[*master].id : "-",
                  node.is_reachable ? "connected" : "disconnected");
  for (const OwnedSlots& part : owners.slots) {
    if (part.owner != index) {
      continue;
    }
    line += part.first == part.last ? fmt::format(" {}", part.first)
                                    : fmt::format(" {}-{}", part.first, part.last);
  }
  return line;
}

}  // namespace

void answer_cluster_slots(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  const SlotOwners owners = owners_of(*map);
  reply.array(owners.slots.size());
  for (const OwnedSlots& part : owners.slots) {
    reply.array(3 + part.replicas.size());
    reply.integer(part.first);
    reply.integer(part.last);
    write_node(map->nodes[part.owner], reply);
    for (const std::size_t replica : part.replicas) {
      write_node(map->nodes[replica], reply);
    }
  }
}

void answer_cluster_shards(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  const SlotOwners owners = owners_of(*map);
  reply.array(
      static_cast<std::size_t>(std::ranges::count(owners.master_of, false, &Master::has_value)));
  for (std::size_t node = 0; node < map->nodes.size(); ++node) {
    if (!owners.master_of[node]) {
      write_shard(*map, owners, node, reply);
    }
  }
}

void answer_cluster_nodes(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  const SlotOwners owners = owners_of(*map);
  std::string lines;
  for (std::size_t node = 0; node < map->nodes.size(); ++node) {
    lines += describe_node(*map, owners, node) + "\n";
  }
  reply.verbatim(lines);
}

void answer_cluster_replicas(LocalContext& context, Arguments args, RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  const auto master = static_cast<std::size_t>(
      std::ranges::find(map->nodes, args[2], &ClusterNode::id) - map->nodes.begin());
  const SlotOwners owners = owners_of(*map);
  if (master == map->nodes.size()) {
    reply.error("ERR Unknown node " + std::string(args[2]));
    return;
  }
  if (owners.master_of[master].has_value()) {
    reply.error("ERR The specified node is not a master");
    return;
  }
  reply.array(static_cast<std::size_t>(std::ranges::count(owners.master_of, master)));
  for (std::size_t node = 0; node < map->nodes.size(); ++node) {
    if (owners.master_of[node] == master) {
      reply.bulk(describe_node(*map, owners, node));
    }
  }
}

void answer_cluster_myid(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  if (const std::optional<SlotMap> map = find_map(context, reply); map.has_value()) {
    reply.bulk(map->nodes[map->self].id);
  }
}

// In Redis Cluster a shard is a master with its replicas, as CLUSTER SHARDS groups them.
void answer_cluster_myshardid(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  if (const std::optional<SlotMap> map = find_map(context, reply); map.has_value()) {
    reply.bulk(map->nodes[owners_of(*map).master_of[map->self].value_or(map->self)].id);
  }
}

// Depends only on the key, so ordinary addresses serve it too.
void answer_cluster_keyslot(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  reply.integer(codec::slot_of(args[2]));
}

void answer_cluster_info(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  const SlotOwners owners = owners_of(*map);
  const bool has_slots = !map->ranges.empty();
  std::vector<bool> owns(map->nodes.size(), false);
  for (const OwnedSlots& part : owners.slots) {
    owns[part.owner] = true;
  }
  const std::uint32_t slots = has_slots ? codec::kSlots : 0;
  reply.verbatim(fmt::format(
      "cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{}\r\n"
      "cluster_size:{}\r\ncluster_current_epoch:0\r\ncluster_my_epoch:0\r\n",
      has_slots ? "ok" : "fail", slots, slots, map->nodes.size(), std::ranges::count(owns, true)));
}

void answer_cluster_count_failure_reports(LocalContext& context, Arguments args,
                                          RespWriter& reply) {
  const std::optional<SlotMap> map = find_map(context, reply);
  if (!map.has_value()) {
    return;
  }
  if (std::ranges::find(map->nodes, args[2], &ClusterNode::id) == map->nodes.end()) {
    reply.error("ERR Unknown node " + std::string(args[2]));
  } else {
    reply.integer(0);
  }
}

void answer_asking(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  if (context.server.options.cluster == nullptr) {
    reply.error(text::kNoCluster);
    return;
  }
  context.client.asking = true;
  reply.simple("OK");
}

}  // namespace ostraka::gateway::resp
