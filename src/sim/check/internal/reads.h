// Resolves each read to the writes that it observed. See sim/check/transactions.h.
#pragma once

#include "sim/check/internal/accesses.h"
#include "sim/check/internal/history_formatter.h"
#include "sim/check/transactions.h"

#include <span>

namespace ostraka::check::internal {

// Completes `accesses` and detects the anomalies that need no cycle. If there is none, then:
// - each read observed nothing, or another committed transaction's last write to the key;
// - the reads of a list are prefixes of its `order`;
// - of the transactions that observed the same state, at most one wrote the key.
[[nodiscard]] Finding resolve_reads(std::span<const Transaction> history,
                                    const HistoryFormatter& words, Accesses& accesses);

}  // namespace ostraka::check::internal
