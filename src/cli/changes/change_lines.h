// Converts the entries of a change stream to JSON lines, without losing a byte.
//
// docs/guides/change-streams.md describes both formats. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"

#include <cstdint>
#include <string>

namespace ostraka::cli {

enum class ChangeFormat : std::uint8_t { jsonl, debezium };

struct ChangeStyle {
  ChangeFormat format = ChangeFormat::jsonl;
  std::string keyspace;
  bool is_keyed = false;  // each line begins with a message key and a tab
};

// Each line ends with a line feed. Errors: malformed.

// `entry` is an ID and its fields, as in the reply to XREAD.
[[nodiscard]] base::Result<std::string> change_line(const client::Reply& entry,
                                                    const ChangeStyle& style);
// `entry` is from OSTRAKA.SCAN READ, of a scan at the Unix time `ms`. The line has no ID, because
// a consumer that resumed there would miss the remaining keys.
[[nodiscard]] base::Result<std::string> initial_line(const client::Reply& entry, std::int64_t ms,
                                                     const ChangeStyle& style);
// Follows the last initial line. The changes continue after `id`.
[[nodiscard]] std::string initial_end_line(const std::string& id, const ChangeStyle& style);

}  // namespace ostraka::cli
