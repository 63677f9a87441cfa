// The roles, rounds, quorum sizes and value selection rule of Fast Paxos.
//
// Round 1 is fast. It belongs to the first coordinator, as do rounds 2 and 3, which collision
// recovery may use without a new phase 1. Rounds from 4 on are classic and rotate among the
// coordinators. Threads: pure functions and values.
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/process.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::lab::fast {

// In parameter order.
enum class Recovery : std::uint8_t { start_over, coordinated, uncoordinated };

inline constexpr std::int64_t kFirstFreeRound = 4;

struct Cast {
  std::uint32_t proposers = 0;
  std::uint32_t coordinators = 0;
  std::uint32_t acceptors = 0;
  std::uint32_t f = 0;  // failures that a classic round tolerates
  std::uint32_t e = 0;  // failures that a fast round tolerates
  Recovery recovery = Recovery::coordinated;

  explicit Cast(const Parameters& parameters);
  // Proposers come first, then coordinators, then acceptors.
  [[nodiscard]] ProcessId coordinator(std::uint32_t i) const {
    return ProcessId{proposers + i + 1};
  }
  [[nodiscard]] ProcessId acceptor(std::uint32_t i) const {
    return ProcessId{proposers + coordinators + i + 1};
  }
  [[nodiscard]] bool is_fast(std::int64_t round) const {
    return round == 1 || (recovery == Recovery::uncoordinated && round < kFirstFreeRound);
  }
  [[nodiscard]] ProcessId owner_of(std::int64_t round) const;
  [[nodiscard]] std::size_t classic_quorum() const { return acceptors - f; }
  [[nodiscard]] std::size_t fast_quorum() const { return acceptors - e; }
  [[nodiscard]] std::size_t quorum(std::int64_t round) const {
    return is_fast(round) ? fast_quorum() : classic_quorum();
  }
};

// An acceptor's latest vote; round 0 = none yet.
struct Vote {
  std::int64_t round = 0;
  std::string value;
};
using Votes = std::map<ProcessId, Vote>;

// A value may be chosen if its voters and the unheard acceptors form a fast quorum (O4).
[[nodiscard]] bool may_be_chosen(std::size_t count, const Votes& votes, const Cast& cast);
// The value that a new round must propose, given the latest votes of a classic quorum; nullopt if
// any value is allowed. Among several values of one fast round, only the value with the most votes
// may have been chosen. If none may have been, any value is safe, and equal votes give the same
// pick.
[[nodiscard]] std::optional<std::string> pick(const Votes& votes);
// Whether no value can be chosen in this fast round any more.
[[nodiscard]] bool is_collision(const Votes& votes, const Cast& cast);

// Counts votes until a value is chosen.
class Tally {
 public:
  explicit Tally(const Cast& cast) : cast_(cast) {}
  // True when this vote makes its value chosen.
  bool add(ProcessId acceptor, const Vote& vote);

 private:
  Cast cast_;
  std::map<std::pair<std::int64_t, std::string>, std::set<ProcessId>> votes_;
};

}  // namespace ostraka::lab::fast
