// The payload of FUNCTION DUMP and RESTORE. It is compatible with Redis 7, so libraries can be
// moved in both directions.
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
// Returns the code of each library, or nullopt if the payload is damaged or has an unknown version.
[[nodiscard]] std::optional<std::vector<std::string>> read_function_dump(base::ByteView payload);

}  // namespace ostraka::gateway::resp
