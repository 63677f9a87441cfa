// Removes passwords from the arguments that SLOWLOG and MONITOR show.
#pragma once

#include "gateway/resp/command_table.h"

#include <vector>

namespace ostraka::gateway::resp {

// The results point into `args` or to constants.
[[nodiscard]] std::vector<base::ByteView> redact_passwords(Arguments args);

}  // namespace ostraka::gateway::resp
