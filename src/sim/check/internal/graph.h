// The dependency graph of a transaction history. See sim/check/transactions.h.
//
// The first nodes are the transactions; the others are junctions. If each of m transactions
// precedes each of n others, m edges enter a junction and n leave it, instead of m * n edges. The
// edge that leaves a transaction gives the dependency kind of the whole path to the next
// transaction. No cycle consists of junctions only.
#pragma once

#include "sim/check/internal/accesses.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::check::internal {

enum class Link : std::uint8_t {
  ww,          // a read shows this order of two appends
  ww_implied,  // the other order of the two writes would be an anomaly with one rw
  wr,
  rw,
  real_time,
  onward,          // from a junction
  onward_in_time,  // from a junction; holds only if real-time order applies
};

// The evidence for a link. An edge from a junction adds to the evidence of the preceding edges.
struct Evidence {
  Index earlier = kNoIndex;  // a write; for rw, the write that was read, if any
  Index later = kNoIndex;    // a write: ww, rw
  // For two register writes whose order no read shows: two transactions of known order, the first
  // of which wrote or read `earlier` and the second `later`.
  Index first_witness = kNoIndex;
  Index second_witness = kNoIndex;
};

struct Edge {
  Index from = kNoIndex;
  Index to = kNoIndex;
  Link link = Link::onward;
  Evidence evidence;
};

class Graph {
 public:
  Graph(std::size_t transaction_count, const IsolationBudget& budget)
      : transaction_count_(static_cast<Index>(transaction_count)),
        node_count_(transaction_count_),
        budget_(budget) {}

  // Adds `count` junctions and returns the number of the first.
  Index add_junctions(std::size_t count) {
    node_count_ += static_cast<Index>(count);
    return node_count_ - static_cast<Index>(count);
  }
  // Self-edges are dropped.
  void add(Index from, Index to, Link link, const Evidence& evidence = {}) {
    is_over_budget_ = is_over_budget_ || edges_.size() >= budget_.dependencies_max;
    if (from != to && !is_over_budget_) {
      edges_.push_back({.from = from, .to = to, .link = link, .evidence = evidence});
    }
  }
  // False when the budget is used up.
  [[nodiscard]] bool spend(std::uint64_t steps) {
    steps_ += steps;
    is_over_budget_ = is_over_budget_ || steps_ > budget_.steps_max;
    return !is_over_budget_;
  }

  [[nodiscard]] bool is_over_budget() const { return is_over_budget_; }
  [[nodiscard]] bool is_transaction(Index node) const { return node < transaction_count_; }
  [[nodiscard]] Index node_count() const { return node_count_; }
  [[nodiscard]] const std::vector<Edge>& edges() const { return edges_; }

 private:
  Index transaction_count_;
  Index node_count_;
  IsolationBudget budget_;
  std::uint64_t steps_ = 0;
  bool is_over_budget_ = false;  // edges are missing, but the existing edges are true
  std::vector<Edge> edges_;
};

}  // namespace ostraka::check::internal
