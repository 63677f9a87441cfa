// Formats the writes that a failover lost, one line each (docs/formats/lost_writes.md).
// Threads: pure functions.
#pragma once

#include "port/log_store.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

// Appends a line for each client command in the entry. Returns the number of commands.
[[nodiscard]] std::uint64_t append_lost_writes(const port::LogEntry& entry, std::string& out);

}  // namespace ostraka::cluster
