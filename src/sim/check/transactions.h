// Checks a history of transactions over lists and registers for snapshot isolation, serializability
// or strict serializability.
//
// Each value is written to its key only once, so a read identifies its writer, and a list read also
// reveals the write order (Kingsbury and Alvaro, "Elle", 2020). That yields dependencies between
// transactions, and each level forbids certain cycles (Adya, "Weak Consistency", 1999). A valid
// history is never reported invalid; README.md says which invalid histories may pass.
//
// Threads: pure functions. Time and memory: about linear in the history, bounded by the budget.
#pragma once

#include "sim/check/linearizability.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::check {

// A key that is appended to is a list; a key that is written is a register. Both start empty.
enum class Access : std::uint8_t { append, write, read };

struct MicroOperation {
  Access access = Access::read;
  std::uint64_t key = 0;
  std::uint64_t value = 0;            // append, write: unique per key in the whole history
  std::vector<std::uint64_t> seen{};  // read: the whole list, or a register's value if any
};

enum class Outcome : std::uint8_t {
  ok,       // committed
  failed,   // certainly not committed
  unknown,  // may commit at any time after its call, or never
};

struct Transaction {
  std::uint64_t process = 0;  // for reports: no level orders by process
  Outcome outcome = Outcome::ok;
  // Any monotonic numbers. A return and a call at the same time are concurrent.
  std::int64_t call_time = 0;
  std::int64_t return_time = 0;              // counts only when ok
  std::vector<MicroOperation> operations{};  // reads count only if the outcome is ok
  std::uint64_t line = 0;                    // reports call it T<line>; with 0, T<its index>
};

enum class Isolation : std::uint8_t { snapshot, serializable, strict_serializable };

enum class Anomaly : std::uint8_t {
  none,
  internal,            // a read contradicts its own transaction
  garbage_read,        // a read of a value that was never written
  duplicate_element,   // an element appears twice in one list
  g1a,                 // aborted read: a read of a failed transaction's write
  g1b,                 // intermediate read: of a state inside another transaction
  incompatible_order,  // no one order of a list's elements explains its reads and appends
  lost_update,         // two transactions read the same state and both changed it
  g0,                  // a cycle of ww
  g1c,                 // a cycle of ww and wr
  g_single,            // a cycle with one rw
  g_nonadjacent,       // a cycle with several rw, no two of them consecutive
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
  Anomaly anomaly = Anomaly::none;          // the history may contain other anomalies too
  bool needs_real_time = false;             // the cycle exists only with real-time edges
  std::string reason{};                     // one sentence; when undecided, why
  std::vector<std::size_t> transactions{};  // indexes of the transactions named, ascending
  std::vector<Dependency> cycle{};          // a short cycle; empty for anomalies without a cycle
};

// Exceeding either bound gives "undecided", which is a failure, never a pass. Neither bound may be
// above 600 million.
struct IsolationBudget {
  // One step per transaction, micro-operation and element read, and per key that a transaction may
  // share with a transaction that it read from.
  std::uint64_t steps_max = 500'000'000;
  std::uint64_t dependencies_max = 16'000'000;  // about 40 bytes each
};

// The names of keys and values in reports, by number. Unnamed keys and values print as numbers.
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
// Formats the anomaly, transactions and cycle, abbreviating long lists. Empty for a valid history.
[[nodiscard]] std::string explain(const IsolationReport& report,
                                  std::span<const Transaction> history,
                                  const Spelling& spelling = {});

}  // namespace ostraka::check
