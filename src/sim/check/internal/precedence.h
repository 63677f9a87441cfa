// The happens-before graph of a session history: causality, plus the edges inferred from it. Vector
// clocks answer precedence queries for any two events.
#pragma once

#include "sim/check/internal/session_events.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_set>
#include <vector>

namespace ostraka::check::session {

// The events and the meter must outlive this object.
class Precedence {
 public:
  // `more` is the number of extra nodes after the events; they belong to no session.
  Precedence(const Events& events, std::size_t more, Meter& meter);

  // Adds an edge that the caller knows to be new.
  void connect(Node from, Node to) { next_[from].push_back(to); }
  // Adds an edge that may be a duplicate. False if the edge budget is exceeded.
  [[nodiscard]] bool infer(Node from, Node to);
  [[nodiscard]] std::size_t inferred() const { return inferred_.size(); }

  // Recomputes the clocks from the current edges. A cycle is reported as the anomaly `if_cyclic`.
  [[nodiscard]] Finding settle(SessionAnomaly if_cyclic);
  // For each session, the last position that precedes the node or is the node.
  [[nodiscard]] std::span<const std::uint32_t> clock(Node node) const {
    return std::span(clocks_).subspan(std::size_t{node} * events_.sessions, events_.sessions);
  }
  // Like clock(), for one session and excluding the event itself.
  [[nodiscard]] std::uint32_t place_before(Node event, std::uint32_t session) const;
  // Also false if the order is unknown: the clocks do not cover events of unknown outcome.
  [[nodiscard]] bool precedes(Node event, Node other) const;

  [[nodiscard]] const std::vector<std::vector<Node>>& next() const { return next_; }
  // The in-degree of each node.
  [[nodiscard]] std::vector<std::uint32_t> edges_in() const;

 private:
  const Events& events_;
  Meter& meter_;
  std::vector<std::vector<Node>> next_;
  std::unordered_set<std::uint64_t> inferred_;
  std::vector<std::uint32_t> clocks_;
};

// Orders each write that must be visible to a read before the write that the read returned, using
// the current clocks. Treats `sequential` like `causal`.
[[nodiscard]] Finding order_known_writes(SessionLevel level, const Events& events,
                                         Precedence& order, Meter& meter);

}  // namespace ostraka::check::session
