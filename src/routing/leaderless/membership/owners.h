// The owners of each partition in a layout, as partition_table.h assigns them.
//
// Threads: an immutable value.
#pragma once

#include "model/ids.h"
#include "protocol/ring/ring.h"
#include "routing/leaderless/membership/layout.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::leaderless {

using Nodes = std::span<const model::NodeId>;

[[nodiscard]] bool is_among(Nodes nodes, model::NodeId node);

class Owners {
 public:
  explicit Owners(const Layout& layout);

  // In order of preference.
  [[nodiscard]] Nodes now(std::uint32_t partition) const { return now_.of(partition); }
  // Empty unless the layout is changing.
  [[nodiscard]] Nodes next(std::uint32_t partition) const { return next_.of(partition); }
  [[nodiscard]] bool has(std::uint32_t partition, model::NodeId node) const {
    return is_among(now(partition), node) || is_among(next(partition), node);
  }
  // Whether the node is on the ring after the current change.
  [[nodiscard]] bool stays(model::NodeId node) const { return ring_.weights().contains(node); }
  // How many partitions each node owns now.
  [[nodiscard]] std::map<model::NodeId, std::size_t> partitions_by_node() const;
  // The union of now() and next().
  [[nodiscard]] std::vector<model::NodeId> all(std::uint32_t partition) const;
  // All nodes of the ring, in the order in which they serve as fallback replicas.
  [[nodiscard]] std::vector<model::NodeId> preference(std::uint32_t partition) const;
  // Empty if the node has no zone.
  [[nodiscard]] std::string_view zone_of(model::NodeId node) const;

 private:
  struct Table {
    std::size_t width = 0;
    std::vector<model::NodeId> nodes;  // `width` nodes per partition

    [[nodiscard]] Nodes of(std::uint32_t partition) const {
      return Nodes(nodes).subspan(partition * width, width);
    }
  };

  [[nodiscard]] Table make_table(const Layout& layout, const RingShape& shape) const;

  protocol::ring::Ring ring_;  // after the current change
  Table now_;
  Table next_;
  std::map<model::NodeId, std::string> zones_;
};

// Whether `self` has fetched from the current owners all partitions that it will gain, or will
// share with fewer replicas, or will serve with other quorums. Owners that are declared dead are
// skipped only if they cannot form a quorum among themselves.
[[nodiscard]] bool is_filled(const Definition& definition, const Owners& owners, model::NodeId self,
                             const std::set<model::NodeId>& taken_from);

}  // namespace ostraka::leaderless
