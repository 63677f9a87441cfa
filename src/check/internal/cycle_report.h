// Classifies a dependency cycle and explains each of its edges. See check/transactions.h.
#pragma once

#include "check/internal/accesses.h"
#include "check/internal/cycles.h"
#include "check/internal/history_formatter.h"
#include "check/transactions.h"

#include <span>

namespace ostraka::check::internal {

[[nodiscard]] IsolationReport report_cycle(std::span<const Hop> cycle, const Accesses& accesses,
                                           const HistoryFormatter& words);

}  // namespace ostraka::check::internal
