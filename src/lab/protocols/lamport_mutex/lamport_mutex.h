// Lamport's mutual exclusion, in which every process keeps the request queue in timestamp order.
// For comparison, a central server grants in arrival order. Page: docs/lab/lamport_mutex.md.
//
// Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978, rules
// 1 to 5. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& lamport_mutex();

}  // namespace ostraka::lab
