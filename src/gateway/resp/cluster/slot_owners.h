// Which node answers for which slot, as clients of Redis Cluster understand it.
//
// There a node is either a master with slots or the replica of one; here nearly every node leads
// some shards and backs up others. Clients take the role that they read first for the only one, and
// send SCAN and FLUSHALL to masters alone: so whoever leads anything is shown as a master only.
// Pure functions of the map.
#pragma once

#include "gateway/resp/cluster/cluster_view.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

// Null when the map has no ranges.
[[nodiscard]] const SlotRange* find_range(const SlotMap& map, std::uint16_t slot);

// The leader; while there is none that clients can reach, some node that is the same for whoever
// asks: each of them forwards.
[[nodiscard]] std::size_t owner_of(const SlotRange& range);

// What a client at HOST:PORT is told. Without a known address, a client on this machine gets its
// own loopback host, and any other an empty one, which in Redis Cluster means the host that it
// dialled.
[[nodiscard]] std::string_view host_for(const ClusterNode& node, std::string_view client);

struct OwnedSlots {
  std::uint16_t first = 0;
  std::uint16_t last = 0;
  std::size_t owner = 0;
  std::vector<std::size_t> replicas;  // nodes that own nothing
};

struct SlotOwners {
  std::vector<OwnedSlots> slots;  // in order; neighbours differ
  // Of each node: whom it is a replica of; none: it is a master, perhaps without slots.
  std::vector<std::optional<std::size_t>> master_of;
};
[[nodiscard]] SlotOwners owners_of(const SlotMap& map);

}  // namespace ostraka::gateway::resp
