// Chain replication, running the product's state machine (protocol/primary_backup). Page:
// docs/lab/chain.md.
//
// Source: van Renesse and Schneider, "Chain replication for supporting high throughput and
// availability", 2004. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& chain();

}  // namespace ostraka::lab
