// The faults of the object store that a `random` line can name.
#pragma once

#include "sim/world.h"

#include <string>

namespace ostraka::sim::internal {

// store_outage, store_cut, store_errors and store_crash. Each ends automatically. Returns false for
// any other kind.
[[nodiscard]] bool inject_store_fault(World& world, const std::string& kind);

}  // namespace ostraka::sim::internal
