// Finds a short cycle of a given shape, in linear time and without recursion.
#pragma once

#include "check/internal/graph.h"

#include <cstdint>
#include <vector>

namespace ostraka::check::internal {

// Each includes those before it.
enum class Shape : std::uint8_t {
  writes,  // ww
  flow,    // ww and wr
  // No rw directly behind another: the cycles that snapshot isolation forbids (Cerone and Gotsman,
  // "Analysing snapshot isolation", 2016).
  rw_nonadjacent,
  any,
};

// The way from one transaction to the next, through whatever junctions.
struct Hop {
  Edge edge;
  bool needs_real_time = false;
};

class CycleFinder {
 public:
  explicit CycleFinder(const Graph& graph);  // which must outlive it, unchanged

  [[nodiscard]] bool has_cycle(Shape shape, bool with_real_time) const;
  // Empty when there is none. No transaction is passed twice. Short, not always the shortest.
  [[nodiscard]] std::vector<Hop> short_cycle(Shape shape, bool with_real_time) const;

 private:
  class Walk;

  const Graph& graph_;
  std::vector<Index> first_out_;  // by node, and one more for the end: positions in `out_`
  std::vector<Index> out_;        // edges by the node that they leave
};

}  // namespace ostraka::check::internal
