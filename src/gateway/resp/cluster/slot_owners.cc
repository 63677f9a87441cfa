#include "gateway/resp/cluster/slot_owners.h"

#include "port/address.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {

const SlotRange* find_range(const SlotMap& map, std::uint16_t slot) {
  const auto found = std::ranges::lower_bound(map.ranges, slot, {}, &SlotRange::last);
  return found == map.ranges.end() ? nullptr : &*found;
}

std::size_t owner_of(const SlotRange& range) {
  return range.leader.value_or(range.replicas.empty() ? 0 : range.replicas.front());
}

std::string_view host_for(const ClusterNode& node, std::string_view client) {
  const std::string_view host = port::host_of(client);
  return node.host.empty() && (host.starts_with("127.") || host == "::1") ? host : node.host;
}

SlotOwners owners_of(const SlotMap& map) {
  std::vector<bool> owns(map.nodes.size(), false);
  for (const SlotRange& range : map.ranges) {
    owns[owner_of(range)] = true;
  }
  SlotOwners owners;
  owners.master_of.resize(map.nodes.size());
  for (const SlotRange& range : map.ranges) {
    OwnedSlots part{
        .first = range.first, .last = range.last, .owner = owner_of(range), .replicas = {}};
    for (const std::size_t node : range.replicas) {
      if (!owns[node]) {
        part.replicas.push_back(node);
        owners.master_of[node] = owners.master_of[node].value_or(part.owner);
      }
    }
    if (!owners.slots.empty() && owners.slots.back().owner == part.owner &&
        owners.slots.back().replicas == part.replicas) {
      owners.slots.back().last = part.last;
    } else {
      owners.slots.push_back(std::move(part));
    }
  }
  return owners;
}

}  // namespace ostraka::gateway::resp
