// Multi-leader replication: three sites accept writes, and merge them as CRDTs in causal order.
// Page: docs/lab/multi_leader.md.
//
// Source: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-free Replicated Data Types", 2011.
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& multi_leader();

}  // namespace ostraka::lab
