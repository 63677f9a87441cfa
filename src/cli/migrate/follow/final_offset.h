// Verifies at the end of `import --follow` that all writes of the source have arrived. An idle
// connection is no proof: it looks the same when a proxy drops the bytes.
//
// Threads: one, concurrent with the receiving thread.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/migrate/follow/replication_source.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::migrate {

struct FinalOffset {
  std::uint64_t received = 0;            // bytes of the stream after the dump
  std::optional<std::uint64_t> missing;  // bytes by which the source is ahead; nullopt: unknown
  std::string problem;                   // empty: all writes have arrived
};

// Errors: unsupported if this user may not read the replication offset; those of the connection.
[[nodiscard]] base::Status check_offset_is_readable(const client::RedisServer& source);

// Waits until the received offset equals the source's current offset, and gives up when the gap has
// not shrunk for five seconds. Reaching an earlier offset is not enough, because later bytes could
// mask lost bytes.
[[nodiscard]] FinalOffset confirm_final_offset(const ReplicationSource& source);

}  // namespace ostraka::migrate
