// Indexes a transaction history by transaction and key. See sim/check/transactions.h.
#pragma once

#include "sim/check/internal/history_formatter.h"
#include "sim/check/transactions.h"

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace ostraka::check::internal {

using Index = std::uint32_t;
inline constexpr Index kNoIndex = std::numeric_limits<Index>::max();

// One transaction's externally visible accesses to one key.
struct Touch {
  std::uint64_t key = 0;
  Index transaction = kNoIndex;
  // The first and last of its writes, as a range in Accesses::writes.
  Index first_write = kNoIndex;
  Index last_write = kNoIndex;
  // The read that shows the key's state before the transaction: its first `found_count` values.
  const MicroOperation* read = nullptr;
  Index found_count = 0;
  Index found_write = kNoIndex;  // the write of the last found value; set by resolve_reads()

  [[nodiscard]] bool writes() const { return first_write != kNoIndex; }
  [[nodiscard]] std::span<const std::uint64_t> found() const {
    return std::span(read->seen).first(found_count);
  }
};

struct Write {
  std::uint64_t value = 0;
  Index touch = kNoIndex;
};

struct KeyAccesses {
  bool is_list = false;  // both false if the key is never written
  bool is_register = false;
  std::vector<Index> touches;
  std::vector<std::pair<std::uint64_t, Index>> writes_by_value;  // sorted
  std::vector<Index> order;  // the writes of a list's longest read; set by resolve_reads()

  [[nodiscard]] Index write_of(std::uint64_t value) const;  // or kNoIndex
};

// Points into the history, which must outlive it.
struct Accesses {
  std::vector<Touch> touches;      // by transaction, then by key
  std::vector<Index> first_touch;  // by transaction, plus an end sentinel
  std::vector<Write> writes;
  std::map<std::uint64_t, KeyAccesses> keys;
  // Outcome ok. After resolve_reads(), also unknown outcomes that a committed transaction read.
  std::vector<bool> is_committed;

  [[nodiscard]] const Touch& touch_of(Index write) const { return touches[writes[write].touch]; }
  [[nodiscard]] Index writer(Index write) const { return touch_of(write).transaction; }
  [[nodiscard]] std::span<const Touch> touches_of(Index transaction) const {
    return std::span(touches).subspan(first_touch[transaction],
                                      first_touch[transaction + 1] - first_touch[transaction]);
  }
};

// The report with which a stage ends the check; empty to continue with the next stage.
using Finding = std::optional<IsolationReport>;

[[nodiscard]] IsolationReport violation(Anomaly anomaly, std::string reason,
                                        std::vector<std::size_t> transactions);
[[nodiscard]] IsolationReport undecided(std::string reason,
                                        std::vector<std::size_t> transactions = {});

// Fills `accesses`. Detects histories that cannot be checked, and reads that contradict earlier
// operations of their own transaction.
[[nodiscard]] Finding index_accesses(std::span<const Transaction> history,
                                     const HistoryFormatter& words, Accesses& accesses);

}  // namespace ostraka::check::internal
