// Finds a short cycle of a given shape, in linear time and without recursion.
#pragma once

#include "sim/check/internal/graph.h"

#include <cstdint>
#include <vector>

namespace ostraka::check::internal {

// Each shape includes the preceding shapes.
enum class Shape : std::uint8_t {
  writes,  // ww
  flow,    // ww and wr
  // No two consecutive rw edges: the cycles that snapshot isolation forbids (Cerone and Gotsman,
  // "Analysing snapshot isolation", 2016).
  rw_nonadjacent,
  any,
};

// The path from one transaction to the next, through any junctions.
struct Hop {
  Edge edge;
  bool needs_real_time = false;
};

class CycleFinder {
 public:
  explicit CycleFinder(const Graph& graph);  // `graph` must outlive the finder, unchanged

  [[nodiscard]] bool has_cycle(Shape shape, bool with_real_time) const;
  // Empty if there is no cycle. No transaction appears twice. Short, but not always the shortest.
  [[nodiscard]] std::vector<Hop> short_cycle(Shape shape, bool with_real_time) const;

 private:
  class Walk;

  const Graph& graph_;
  std::vector<Index> first_out_;  // positions in `out_` by node, plus an end sentinel
  std::vector<Index> out_;        // edges by source node
};

}  // namespace ostraka::check::internal
