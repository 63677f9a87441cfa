// The payload of FUNCTION DUMP and RESTORE: as Redis 7 writes it, so that libraries can be taken
// from one to the other.
//
// Source: Redis' RDB format, version 10: for each library 0xf5 and its code as a string, which may
// be compressed (LZF); then the version and a CRC-64.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

[[nodiscard]] std::string dump_functions(const std::vector<base::ByteView>& codes);
// The code of each library; none: not a payload of a version that is known, or damaged.
[[nodiscard]] std::optional<std::vector<std::string>> read_function_dump(base::ByteView payload);

}  // namespace ostraka::gateway::resp
