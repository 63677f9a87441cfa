// Chain replication: the product's own state machine (protocol/primary_backup) in the laboratory.
// Page: docs/lab/chain.md.
//
// Source: van Renesse and Schneider, "Chain replication for supporting high throughput and
// availability", 2004. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& chain();

}  // namespace ostraka::lab
