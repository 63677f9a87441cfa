// Failure detection, running the product's SWIM (protocol/swim) with Lifeguard's local health.
// Page: docs/lab/swim.md.
//
// Source: Das, Gupta, Motivala, "SWIM", 2002; Dadgar, Phillips, Currey, "Lifeguard", 2018. Threads:
// none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& swim();

}  // namespace ostraka::lab
