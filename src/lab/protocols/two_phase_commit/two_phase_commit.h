// Two-phase commit with presumed abort for one transaction, with a coordinator c and participants
// p1, p2, … Page: docs/lab/two_phase_commit.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& two_phase_commit();

}  // namespace ostraka::lab
