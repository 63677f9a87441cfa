// Extracts the source of function libraries and loaded scripts from a dump of the meta shard.
//
// Threads: the thread of the dump.
#pragma once

#include "base/result.h"

#include <string>
#include <vector>

namespace ostraka::kv {
class Dump;
}

namespace ostraka::gateway::resp {

// Errors: those of the dump; corruption.
[[nodiscard]] base::Result<std::vector<std::string>> libraries_in(kv::Dump& dump);
[[nodiscard]] base::Result<std::vector<std::string>> scripts_in(kv::Dump& dump);

}  // namespace ostraka::gateway::resp
