// The topology that a Redis Cluster address reports to clients. The composition root supplies it.
//
// Clients learn from it which node serves a slot, and a command for a slot that another node leads
// gets MOVED. The view is only a hint: a command that is not redirected goes through the router,
// which finds the actual leader. Threads: called on the gateway's reactor for each command; must
// not block.
#pragma once

#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// A node and its Redis Cluster address.
struct ClusterNode {
  std::string id;  // 40 hexadecimal digits; stable while the node is a member
  // As clients reach it; IPv6 without brackets. Empty: this machine, with no known address.
  std::string host;
  std::uint16_t port = 0;
  bool is_reachable = true;  // from this node
};

// Consecutive slots with replicas on the same nodes. Nodes are indexes into SlotMap::nodes; nodes
// without a cluster address are omitted.
struct SlotRange {
  std::uint16_t first = 0;
  std::uint16_t last = 0;             // inclusive
  std::optional<std::size_t> leader;  // none while it is not known
  std::vector<std::size_t> replicas;  // the other reachable replicas, in order
};

struct SlotMap {
  // Ordered by identifier, so the order is the same on every node.
  std::vector<ClusterNode> nodes;
  std::size_t self = 0;  // index of this node, which must be in `nodes`
  // In order, without gaps, from slot 0 to 16,383; empty without a keyspace.
  std::vector<SlotRange> ranges;
};

class ClusterView {
 public:
  ClusterView() = default;
  ClusterView(const ClusterView&) = delete;
  ClusterView& operator=(const ClusterView&) = delete;
  virtual ~ClusterView() = default;

  // The slot-partitioned keyspace that is database 0 of this address; nullopt if it does not exist.
  [[nodiscard]] virtual std::optional<model::KeyspaceId> keyspace() const = 0;
  // Valid until the reactor's next turn.
  [[nodiscard]] virtual const SlotMap& slots() const = 0;
};

}  // namespace ostraka::gateway::resp
