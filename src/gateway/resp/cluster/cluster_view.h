// What an address that speaks Redis Cluster tells its clients of the other nodes: filled by the
// composition root.
//
// Clients learn from it whom to ask for which slot, and a command for a slot that another node
// leads is answered with MOVED. Whatever it says is a hint: a command that is not redirected goes
// through the router, which knows better. Threads: asked on the gateway's reactor, for each
// command; must not block.
#pragma once

#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// A node by its own cluster address.
struct ClusterNode {
  std::string id;  // 40 hexadecimal digits, the same for as long as it is a member
  // As clients reach it; IPv6 without brackets. Empty: this machine, by no known address.
  std::string host;
  std::uint16_t port = 0;
  bool is_reachable = true;  // from this node
};

// Slots side by side whose copies are on the same nodes. Nodes are indexes of SlotMap::nodes; those
// without a cluster address are left out.
struct SlotRange {
  std::uint16_t first = 0;
  std::uint16_t last = 0;             // inclusive
  std::optional<std::size_t> leader;  // none while it is not known
  std::vector<std::size_t> replicas;  // who else has a copy and can be reached, in order
};

struct SlotMap {
  // In the order of their identifiers, the same on every node.
  std::vector<ClusterNode> nodes;
  std::size_t self = 0;  // this node; requires that it is among them
  // In order, without gaps, from slot 0 to 16,383; empty without a keyspace.
  std::vector<SlotRange> ranges;
};

class ClusterView {
 public:
  ClusterView() = default;
  ClusterView(const ClusterView&) = delete;
  ClusterView& operator=(const ClusterView&) = delete;
  virtual ~ClusterView() = default;

  // Database 0 of the address, of partition `slots`. None while there is no such keyspace.
  [[nodiscard]] virtual std::optional<model::KeyspaceId> keyspace() const = 0;
  // Valid until the reactor's next turn.
  [[nodiscard]] virtual const SlotMap& slots() const = 0;
};

}  // namespace ostraka::gateway::resp
