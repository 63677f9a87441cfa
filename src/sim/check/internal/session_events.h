// A session history with numbered sessions and keys, in which each read points to its write.
#pragma once

#include "sim/check/sessions.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

namespace ostraka::check::session {

// The index of an event. In a graph, also of the extra nodes after the events.
using Node = std::uint32_t;
// The source of a read that found nothing.
inline constexpr Node kInitial = std::numeric_limits<Node>::max();

struct Event {
  const Operation* operation = nullptr;
  std::uint32_t session = 0;
  std::uint32_t key = 0;
  Node source = kInitial;  // a write is its own source
  // The number of completed events in its session, up to and including this event.
  std::uint32_t place = 0;

  [[nodiscard]] bool is_write() const { return operation->function == Function::write; }
  [[nodiscard]] bool is_answered() const { return !operation->unknown; }
};

// The completed events of one session on one key, in order.
struct Lane {
  std::uint32_t session = 0;
  std::vector<Node> reads = {};
  std::vector<Node> writes = {};
};

struct Events {
  std::vector<Event> all;                // each session's events are in order
  std::vector<std::vector<Lane>> lanes;  // by key
  std::uint32_t sessions = 0;

  // The source of the last of `nodes` up to that position; kInitial also if there is none.
  [[nodiscard]] Node source_up_to(const std::vector<Node>& nodes, std::uint32_t place) const;
};

// Uses only `operation`, `key` and `source` of `events`; keys may be any numbers.
[[nodiscard]] Events number_events(std::vector<Event> events);
// Removes the events from `first` up to `end`, and the reads of the removed writes.
[[nodiscard]] Events without(const Events& events, std::size_t first, std::size_t end);

// Counts work against a budget.
struct Meter {
  SessionBudget budget;
  std::uint64_t steps = 0;

  [[nodiscard]] bool spend(std::uint64_t more) { return (steps += more) <= budget.steps_max; }
};

struct Finding {
  Verdict verdict = Verdict::valid;
  SessionAnomaly anomaly = SessionAnomaly::none;

  [[nodiscard]] bool is_valid() const { return verdict == Verdict::valid; }
};
inline constexpr Finding kOutOfBudget{.verdict = Verdict::undecided};
[[nodiscard]] constexpr Finding found(SessionAnomaly anomaly) {
  return {.verdict = Verdict::invalid, .anomaly = anomaly};
}

}  // namespace ostraka::check::session
