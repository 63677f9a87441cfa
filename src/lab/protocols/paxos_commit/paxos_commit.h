// Paxos Commit for one transaction, with a leader c, participants p1, p2, …, acceptors a1, …, and
// standby leaders c2, … that take over if c is silent. Page: docs/lab/paxos_commit.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& paxos_commit();

}  // namespace ostraka::lab
