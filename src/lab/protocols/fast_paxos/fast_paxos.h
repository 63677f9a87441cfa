// Fast Paxos: single-value consensus in two message delays, with proposers p1, …, coordinators c1,
// … and acceptors a1, …. Page: docs/lab/fast_paxos.md.
//
// Source: Lamport, "Fast Paxos", Distributed Computing 19, 2006. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& fast_paxos();

}  // namespace ostraka::lab
