// Checks a history of reads and writes for the consistency levels below linearizability:
// sequential, causal, the session guarantees, and eventual.
//
// Each process is a session, whose operations are ordered by `line`. Times are ignored. No value is
// written twice to a key, so a read identifies the write that it saw. A write of unknown outcome
// follows its session's earlier operations, but later operations need not follow it.
//
// All levels except `eventual` require one order of all writes that respects causality (session
// order, and each write before its reads). Each read must return the last write to its key among
// those visible to it. The levels differ in which writes must be visible. For causal consistency
// these are the patterns of Bouajjani, Enea, Guerraoui and Hamza (2017).
//
// Threads: none. Time and memory: bounded by SessionBudget.
#pragma once

#include "base/result.h"
#include "sim/check/history.h"
#include "sim/check/linearizability.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::check {

enum class SessionLevel : std::uint8_t {
  sequential,           // one order of all operations that respects each session's order
  causal,               // a read sees all writes that causally precede it
  read_your_writes,     // it sees its session's earlier writes
  monotonic_reads,      // it sees what its session has read
  monotonic_writes,     // likewise, plus those writers' earlier writes
  writes_follow_reads,  // likewise, plus what those writers had read, transitively
  eventual,             // the final reads of a key agree, on a value that was written
};

enum class SessionAnomaly : std::uint8_t {
  none,
  thin_air_read,
  cyclic_causality,
  initial_read,
  overwritten_read,
  cyclic_conflict,
  no_single_order,
  divergence,
  lost_write,
};

// As on the command line, and in reports.
[[nodiscard]] std::string_view name_of(SessionLevel level);
[[nodiscard]] std::optional<SessionLevel> session_level_named(std::string_view name);
[[nodiscard]] std::string_view name_of(SessionAnomaly anomaly);
// A one-sentence description of the anomaly.
[[nodiscard]] std::string_view text_of(SessionAnomaly anomaly);

// Exceeding any bound gives "undecided", which is a failure, never a pass.
struct SessionBudget {
  std::uint64_t steps_max = 2'000'000'000;  // and as many again to shrink a violation
  std::size_t cells_max = 128U << 20;       // vector clock cells, 4 bytes each
  std::size_t edges_max = 8U << 20;         // inferred edges
  std::size_t states_max = 2U << 20;        // states memoised by the total-order search
};

struct SessionReport {
  Verdict verdict = Verdict::valid;
  SessionAnomaly anomaly = SessionAnomaly::none;
  // A subset that is invalid by itself, in line order. It is minimal unless shrinking ran out of
  // budget.
  std::vector<Operation> operations = {};
  std::string reason = {};  // why it is undecided
  std::uint64_t steps = 0;
};

// Errors: invalid_argument, with the line, for a history that cannot be checked.
[[nodiscard]] base::Result<SessionReport> check_sessions(SessionLevel level,
                                                         std::span<const Operation> history,
                                                         const SessionBudget& budget = {});

}  // namespace ostraka::check
