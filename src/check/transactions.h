// Is a history of transactions over lists and registers serializable, strictly so, or one of
// snapshot isolation?
//
// Every value is written to its key once, so a read tells who wrote what it saw, and a read of a
// list in which order (Kingsbury and Alvaro, "Elle", 2020). That gives dependencies between
// transactions; the levels forbid cycles of them (Adya, "Weak Consistency", 1999). A valid history
// is never called invalid; README.md says which invalid ones may pass.
//
// Threads: pure functions. Time and memory: near the size of the history, bounded by the budget.
#pragma once

#include "check/linearizability.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::check {

// A key that is appended to is a list, one that is written a register. Both begin empty.
enum class Access : std::uint8_t { append, write, read };

struct MicroOperation {
  Access access = Access::read;
  std::uint64_t key = 0;
  std::uint64_t value = 0;            // append, write: once for its key in the whole history
  std::vector<std::uint64_t> seen{};  // read: the whole list; of a register its value, or nothing
};

enum class Outcome : std::uint8_t {
  ok,       // committed
  failed,   // certainly not committed
  unknown,  // may commit at any time after its call, or never
};

struct Transaction {
  std::uint64_t process = 0;  // for reports: no level orders by process
  Outcome outcome = Outcome::ok;
  // Any monotone numbers. One that returns at the time of another's call is concurrent with it.
  std::int64_t call_time = 0;
  std::int64_t return_time = 0;              // counts only when ok
  std::vector<MicroOperation> operations{};  // their reads count only when ok
  std::uint64_t line = 0;                    // reports call it T<line>; with 0, T<its index>
};

enum class Isolation : std::uint8_t { snapshot, serializable, strict_serializable };

enum class Anomaly : std::uint8_t {
  none,
  internal,            // a read contradicts its own transaction
  garbage_read,        // of what nobody wrote
  duplicate_element,   // twice in one list
  g1a,                 // a read of what a failed transaction wrote
  g1b,                 // a read of a state in the middle of another transaction
  incompatible_order,  // no one order of a list's elements explains its reads and appends
  lost_update,         // two read the same state of a key, and both changed it
  g0,                  // a cycle of ww
  g1c,                 // a cycle of ww and wr
  g_single,            // a cycle with one rw
  g_nonadjacent,       // a cycle with several rw, none directly behind another
  g2_item,             // a cycle with two rw in a row, which snapshot isolation allows
};

enum class DependencyKind : std::uint8_t {
  ww,         // `to` wrote later than `from`
  wr,         // `to` read what `from` wrote
  rw,         // `from` did not see what `to` wrote
  real_time,  // `from` returned before `to` was called
};

// Why `from` comes before `to`; both are indexes into the history.
struct Dependency {
  std::size_t from = 0;
  std::size_t to = 0;
  DependencyKind kind = DependencyKind::ww;
  std::string reason;
};

struct IsolationReport {
  Verdict verdict = Verdict::valid;
  Anomaly anomaly = Anomaly::none;          // one of the history; there may be others
  bool needs_real_time = false;             // without the times there is no such cycle
  std::string reason{};                     // one sentence; when undecided, why
  std::vector<std::size_t> transactions{};  // indexes of those that the reasons name, ascending
  std::vector<Dependency> cycle{};          // a short one; empty for anomalies that are none
};

// Beyond either bound the answer is "undecided", which is a failure, never a pass. Neither may be
// above 600 millions.
struct IsolationBudget {
  // One for each transaction, micro-operation and element read, and for each key that a
  // transaction may share with one that it read from.
  std::uint64_t steps_max = 500'000'000;
  std::uint64_t dependencies_max = 16'000'000;  // about 40 bytes each
};

// How reports spell keys and values, by their numbers. One that has no name is its number.
struct Spelling {
  std::vector<std::string> keys{};
  std::vector<std::string> values{};
};

// The order of `history` does not matter. Also undecided: a value that is written twice to a key,
// a key that is both list and register, a return before its call.
[[nodiscard]] IsolationReport check_isolation(Isolation level, std::span<const Transaction> history,
                                              const Spelling& spelling = {},
                                              const IsolationBudget& budget = {});

// "G-single", "G1c-realtime", "lost-update"; empty without an anomaly.
[[nodiscard]] std::string anomaly_name(const IsolationReport& report);
// "ww", "wr", "rw", "realtime".
[[nodiscard]] std::string_view dependency_name(DependencyKind kind);
// Anomaly, transactions and cycle, as lines; long lists and transactions are cut. Empty when valid.
[[nodiscard]] std::string explain(const IsolationReport& report,
                                  std::span<const Transaction> history,
                                  const Spelling& spelling = {});

}  // namespace ostraka::check
