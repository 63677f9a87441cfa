// Epidemic dissemination of one update: direct mail, rumour mongering and anti-entropy. Page:
// docs/lab/gossip.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& gossip();

}  // namespace ostraka::lab
