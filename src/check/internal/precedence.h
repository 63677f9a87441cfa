// What has to come before what: causality at first, then what is inferred from it. Vector clocks
// tell it of any two events.
#pragma once

#include "check/internal/session_events.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_set>
#include <vector>

namespace ostraka::check::session {

// Events and meter must outlive it.
class Precedence {
 public:
  // `more`: nodes behind the events, which belong to no session.
  Precedence(const Events& events, std::size_t more, Meter& meter);

  // An edge that the caller knows to be new.
  void connect(Node from, Node to) { next_[from].push_back(to); }
  // The same edge may be inferred often. False: there are more than the budget has.
  [[nodiscard]] bool infer(Node from, Node to);
  [[nodiscard]] std::size_t inferred() const { return inferred_.size(); }

  // Makes the clocks those of the edges so far. Invalid, with `if_cyclic`, when there are none.
  [[nodiscard]] Finding settle(SessionAnomaly if_cyclic);
  // For each session the last place that comes before the node, or is the node.
  [[nodiscard]] std::span<const std::uint32_t> clock(Node node) const {
    return std::span(clocks_).subspan(std::size_t{node} * events_.sessions, events_.sessions);
  }
  // The same without the event itself.
  [[nodiscard]] std::uint32_t place_before(Node event, std::uint32_t session) const;
  // False also when that is not known: no clock tells of an event without an answer.
  [[nodiscard]] bool precedes(Node event, Node other) const;

  [[nodiscard]] const std::vector<std::vector<Node>>& next() const { return next_; }
  // By node: how many edges lead to it.
  [[nodiscard]] std::vector<std::uint32_t> edges_in() const;

 private:
  const Events& events_;
  Meter& meter_;
  std::vector<std::vector<Node>> next_;
  std::unordered_set<std::uint64_t> inferred_;
  std::vector<std::uint32_t> clocks_;
};

// Orders each write that a read must know of before the one that it returned, by the clocks as they
// are. Of `sequential` as of `causal`.
[[nodiscard]] Finding order_known_writes(SessionLevel level, const Events& events,
                                         Precedence& order, Meter& meter);

}  // namespace ostraka::check::session
