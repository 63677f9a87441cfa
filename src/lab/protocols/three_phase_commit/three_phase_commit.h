// Three-phase commit for one transaction, with a coordinator c, participants p1, p2, …, and three
// termination protocols. Page: docs/lab/three_phase_commit.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& three_phase_commit();

}  // namespace ostraka::lab
