// Levels at which reads may be stale while writes keep their real-time order. Each is reduced to a
// stricter level by moving the calls of the reads into the past: a read that may return an old
// state is a read that may have taken effect that much earlier.
//
// Threads: pure functions.
#pragma once

#include "sim/check/history.h"
#include "sim/check/transactions.h"

#include <cstdint>
#include <span>

namespace ostraka::check {

// The history is linearizable afterwards exactly if no read was staler than `staleness`, which is
// in the unit of the history's times and not negative.
void allow_staleness(std::span<Operation> history, std::int64_t staleness);

// The history is strictly serializable afterwards exactly if each read-only transaction saw a
// prefix, however old, of one order of the others (consistent prefix).
void allow_any_prefix(std::span<Transaction> history);

}  // namespace ostraka::check
