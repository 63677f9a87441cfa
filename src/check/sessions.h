// Does a history of reads and writes keep a level below linearizability?
//
// A process is a session; its operations have the order of their `line`. Times play no part. No
// value is written twice to a key, so a read tells whose write it saw. A write of unknown outcome
// follows what its session did before; what the session does later need not follow it.
//
// All levels but `eventual` ask for one order of all writes that keeps causality (the order of
// sessions, and each write before its reads), and each read returns the last one of its key among
// those that it knows of. They differ in what it must know of. For causal consistency these are the
// patterns of Bouajjani, Enea, Guerraoui and Hamza (2017).
//
// Threads: none. Time and memory: bounded by SessionBudget.
#pragma once

#include "base/result.h"
#include "check/history.h"
#include "check/linearizability.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::check {

enum class SessionLevel : std::uint8_t {
  sequential,           // one order of all operations, in which each session has its own
  causal,               // a read knows of all writes that are causally before it
  read_your_writes,     // of the earlier writes of its session
  monotonic_reads,      // of what its session has read
  monotonic_writes,     // of that, and of what those writers had written before
  writes_follow_reads,  // of that, and of what those writers had read before, and so on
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
// What it means, in a sentence.
[[nodiscard]] std::string_view text_of(SessionAnomaly anomaly);

// Beyond any of them the answer is "undecided", which is a failure, never a pass.
struct SessionBudget {
  std::uint64_t steps_max = 2'000'000'000;  // and as many again to shrink a violation
  std::size_t cells_max = 128U << 20;       // of vector clocks, 4 bytes each
  std::size_t edges_max = 8U << 20;         // that are inferred
  std::size_t states_max = 2U << 20;        // that the search for one order has to remember
};

struct SessionReport {
  Verdict verdict = Verdict::valid;
  SessionAnomaly anomaly = SessionAnomaly::none;
  // Invalid by themselves, in the order of their lines. None of them can be left out, unless the
  // budget has ended the shrinking.
  std::vector<Operation> operations = {};
  std::string reason = {};  // why it is undecided
  std::uint64_t steps = 0;
};

// Errors: invalid_argument, with the line, for a history that cannot be judged.
[[nodiscard]] base::Result<SessionReport> check_sessions(SessionLevel level,
                                                         std::span<const Operation> history,
                                                         const SessionBudget& budget = {});

}  // namespace ostraka::check
