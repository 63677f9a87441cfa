// Infers the dependency graph's edges from accesses whose reads are resolved. Each edge holds in
// every execution that the isolation level allows and that explains the history. See
// sim/check/transactions.h.
#pragma once

#include "sim/check/internal/accesses.h"
#include "sim/check/internal/graph.h"
#include "sim/check/transactions.h"

#include <span>

namespace ostraka::check::internal {

void add_dependencies(Isolation level, std::span<const Transaction> history,
                      const Accesses& accesses, Graph& graph);

}  // namespace ostraka::check::internal
