// Refuses load options that contradict each other or the protocol. Threads: a pure function.
#pragma once

#include "base/result.h"
#include "cli/bench/load.h"

namespace ostraka::bench::internal {

// Errors: invalid_argument, with a text that names the flags.
[[nodiscard]] base::Status check_options(const LoadOptions& options);

}  // namespace ostraka::bench::internal
