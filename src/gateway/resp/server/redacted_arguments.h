// The words of requests as operators see them, in the slow log and with MONITOR: never a password.
#pragma once

#include "gateway/resp/command_table.h"

#include <vector>

namespace ostraka::gateway::resp {

// Views into `words`, and constants.
[[nodiscard]] std::vector<base::ByteView> redact_passwords(Arguments args);

}  // namespace ostraka::gateway::resp
