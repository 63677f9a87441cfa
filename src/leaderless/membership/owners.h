// Who keeps each partition, by a layout: the first nodes of the ring's preference list that differ
// in the labels of the keyspace.
//
// Threads: a value that does not change.
#pragma once

#include "leaderless/membership/layout.h"
#include "model/ids.h"
#include "protocol/ring/ring.h"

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
  // Empty unless the layout changes.
  [[nodiscard]] Nodes next(std::uint32_t partition) const { return next_.of(partition); }
  [[nodiscard]] bool has(std::uint32_t partition, model::NodeId node) const {
    return is_among(now(partition), node) || is_among(next(partition), node);
  }
  // It is on the ring as that will be.
  [[nodiscard]] bool stays(model::NodeId node) const { return ring_.weights().contains(node); }
  // Both of these, each once.
  [[nodiscard]] std::vector<model::NodeId> all(std::uint32_t partition) const;
  // Every node of the ring, in the order in which they stand in for owners.
  [[nodiscard]] std::vector<model::NodeId> preference(std::uint32_t partition) const;
  // Empty of a node without one.
  [[nodiscard]] std::string_view zone_of(model::NodeId node) const;

 private:
  struct Table {
    std::size_t width = 0;
    std::vector<model::NodeId> nodes;  // so many for each partition

    [[nodiscard]] Nodes of(std::uint32_t partition) const {
      return Nodes(nodes).subspan(partition * width, width);
    }
  };

  [[nodiscard]] Table make_table(const Layout& layout, const RingShape& shape) const;

  protocol::ring::Ring ring_;  // as it will be
  Table now_;
  Table next_;
  std::map<model::NodeId, std::string> zones_;
};

// Whether `self` has taken from the owners so far all that they have of the partitions which it is
// to get, or to share with fewer. Of those who were given up so few are left out that they are no
// quorum among themselves.
[[nodiscard]] bool is_filled(const Definition& definition, const Owners& owners, model::NodeId self,
                             const std::set<model::NodeId>& taken_from);

}  // namespace ostraka::leaderless
