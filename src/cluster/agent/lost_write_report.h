// Writes that a takeover has lost, as lines for people and programs (docs/formats/lost_writes.md).
// Threads: pure functions.
#pragma once

#include "port/log_store.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

// Appends a line for each command of a client in the entry. Returns how many there are.
[[nodiscard]] std::uint64_t append_lost_writes(const port::LogEntry& entry, std::string& out);

}  // namespace ostraka::cluster
