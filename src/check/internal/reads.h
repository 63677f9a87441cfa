// Traces each read to the writes that it shows. See check/transactions.h.
#pragma once

#include "check/internal/accesses.h"
#include "check/internal/history_formatter.h"
#include "check/transactions.h"

#include <span>

namespace ostraka::check::internal {

// Completes `accesses`, and finds the anomalies that need no cycle. When there is none: each read
// found the last write of another, committed transaction to its key, or nothing; the reads of a
// list are prefixes of its `order`; of those who found the same state at most one wrote the key.
[[nodiscard]] Finding resolve_reads(std::span<const Transaction> history,
                                    const HistoryFormatter& words, Accesses& accesses);

}  // namespace ostraka::check::internal
