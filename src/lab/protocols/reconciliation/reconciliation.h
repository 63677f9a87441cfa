// Anti-entropy over many entries with bounded message size: precise and Scuttlebutt reconciliation.
// Page: docs/lab/reconciliation.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& reconciliation();

}  // namespace ostraka::lab
