// Classifies a dependency cycle and explains each of its edges. See sim/check/transactions.h.
#pragma once

#include "sim/check/internal/accesses.h"
#include "sim/check/internal/cycles.h"
#include "sim/check/internal/history_formatter.h"
#include "sim/check/transactions.h"

#include <span>

namespace ostraka::check::internal {

[[nodiscard]] IsolationReport report_cycle(std::span<const Hop> cycle, const Accesses& accesses,
                                           const HistoryFormatter& words);

}  // namespace ostraka::check::internal
