// Infers the ww and rw edges of registers, whose reads do not reveal the write order.
//
// A transaction that reads a value and then writes the key writes the very next version, at every
// isolation level. So a key's versions form uninterrupted runs, each starting with the empty state
// or a blind write. The run of the empty state comes first. Another run precedes a second run if a
// transaction that accessed it precedes a transaction that accessed the second: by a wr dependency
// or, where it applies, in real time (the zones of Gibbons and Korach, "Testing shared memories",
// 1997).
#pragma once

#include "sim/check/internal/accesses.h"
#include "sim/check/internal/graph.h"
#include "sim/check/transactions.h"

#include <span>

namespace ostraka::check::internal {

void add_registers(Isolation level, std::span<const Transaction> history, const Accesses& accesses,
                   Graph& graph);

}  // namespace ostraka::check::internal
