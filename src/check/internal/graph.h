// What must come before what, in a history of transactions. See check/transactions.h.
//
// The first nodes are the transactions. The others are junctions: where each of m transactions
// precedes each of n others, m edges lead to a junction and n from it, instead of m times n. The
// edge that leaves a transaction says what kind of dependency the whole way to the next one is. No
// way through junctions alone leads back to where it began.
#pragma once

#include "check/internal/accesses.h"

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
  onward_in_time,  // from a junction, and true only where real time counts
};

// What a link rests on. An edge from a junction adds to that of the edges before it.
struct Evidence {
  Index earlier = kNoIndex;  // a write: ww, wr; rw: the one that was found, if any
  Index later = kNoIndex;    // a write: ww, rw
  // For two writes of a register that nobody read one after the other: two transactions of which
  // the first has to do with `earlier`, the second with `later`, and whose order is known.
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

  // `count` new junctions, numbered from the result.
  Index add_junctions(std::size_t count) {
    node_count_ += static_cast<Index>(count);
    return node_count_ - static_cast<Index>(count);
  }
  // That a transaction precedes itself means nothing, and is dropped.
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
  bool is_over_budget_ = false;  // then edges are missing; those that are there are true
  std::vector<Edge> edges_;
};

}  // namespace ostraka::check::internal
