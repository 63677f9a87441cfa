// The ww and rw edges of registers, whose reads do not show the order of their writes.
//
// Who read a value and then wrote the key wrote the very next value, at every level. So the values
// of a key form runs that nothing comes between, each beginning with the empty state or with a
// write of one who had not read. The run of the empty state is the first. Of two others one is
// known to be earlier when a transaction that has to do with it is before one that has to do with
// the other: because that one read from it, or, where it counts, in real time (the zones of Gibbons
// and Korach, "Testing shared memories", 1997).
#pragma once

#include "check/internal/accesses.h"
#include "check/internal/graph.h"
#include "check/transactions.h"

#include <span>

namespace ostraka::check::internal {

void add_registers(Isolation level, std::span<const Transaction> history, const Accesses& accesses,
                   Graph& graph);

}  // namespace ostraka::check::internal
