// Maps shard leadership to the master and replica roles of Redis Cluster.
//
// In Redis Cluster a node is either a master with slots or a replica of one master. Here nearly
// every node leads some shards and follows others. Clients assume that the first role they read is
// the only role, and send SCAN and FLUSHALL only to masters. So a node that leads any shard is
// shown only as a master. Pure functions of the slot map.
#pragma once

#include "gateway/resp/cluster/cluster_view.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

// Null when the map has no ranges.
[[nodiscard]] const SlotRange* find_range(const SlotMap& map, std::uint16_t slot);

// The leader. If clients cannot reach a leader, a node that all nodes choose alike; any node can
// forward commands.
[[nodiscard]] std::size_t owner_of(const SlotRange& range);

// The host reported to the client at HOST:PORT. If the node's address is unknown, a local client
// gets its own loopback host. Other clients get an empty host, which in Redis Cluster means the
// host that they connected to.
[[nodiscard]] std::string_view host_for(const ClusterNode& node, std::string_view client);

struct OwnedSlots {
  std::uint16_t first = 0;
  std::uint16_t last = 0;
  std::size_t owner = 0;
  std::vector<std::size_t> replicas;  // nodes that own no slots
};

struct SlotOwners {
  std::vector<OwnedSlots> slots;  // in order; adjacent ranges differ
  // For each node, its master; nullopt if the node is a master, possibly without slots.
  std::vector<std::optional<std::size_t>> master_of;
};
[[nodiscard]] SlotOwners owners_of(const SlotMap& map);

}  // namespace ostraka::gateway::resp
