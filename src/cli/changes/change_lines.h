// Converts the entries of a change stream to JSON lines, without losing a byte.
//
// docs/guides/change-streams.md describes both formats. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "client/redis_client.h"

#include <cstdint>
#include <string>

namespace ostraka::cli {

enum class ChangeFormat : std::uint8_t { jsonl, debezium };

// `entry` is an ID and its fields, as in the reply to XREAD. The line ends with a line feed.
// Errors: malformed.
[[nodiscard]] base::Result<std::string> change_line(const client::Reply& entry, ChangeFormat format,
                                                    const std::string& keyspace);

}  // namespace ostraka::cli
