// A history of sessions with numbers for its names, each read tied to the write that it saw.
#pragma once

#include "check/sessions.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

namespace ostraka::check::session {

// An event by its position; in a graph also what is added behind them.
using Node = std::uint32_t;
// The source of a read that found nothing.
inline constexpr Node kInitial = std::numeric_limits<Node>::max();

struct Event {
  const Operation* operation = nullptr;
  std::uint32_t session = 0;
  std::uint32_t key = 0;
  Node source = kInitial;  // a write is its own
  // How many answered events its session has up to here, with itself.
  std::uint32_t place = 0;

  [[nodiscard]] bool is_write() const { return operation->function == Function::write; }
  [[nodiscard]] bool is_answered() const { return !operation->unknown; }
};

// The answered events of one session on one key, in their order.
struct Lane {
  std::uint32_t session = 0;
  std::vector<Node> reads = {};
  std::vector<Node> writes = {};
};

struct Events {
  std::vector<Event> all;                // those of a session in their order
  std::vector<std::vector<Lane>> lanes;  // by key
  std::uint32_t sessions = 0;

  // The source of the last one of `nodes` up to that place; kInitial also when there is none.
  [[nodiscard]] Node source_up_to(const std::vector<Node>& nodes, std::uint32_t place) const;
};

// Of `events` only `operation`, `key` and `source` count; keys may be any numbers.
[[nodiscard]] Events number_events(std::vector<Event> events);
// Without those from `first` up to `end`, and without the reads of these.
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
