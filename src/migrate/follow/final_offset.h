// Proves at the end of `import --follow` that all writes of the source have arrived. A quiet
// connection proves nothing: it looks the same when a proxy drops the bytes.
//
// Threads: one, beside the thread that receives.
#pragma once

#include "base/result.h"
#include "client/redis_server.h"
#include "migrate/follow/replication_source.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::migrate {

struct FinalOffset {
  std::uint64_t received = 0;            // bytes of the stream after the dump
  std::optional<std::uint64_t> missing;  // bytes that the source is ahead; nothing: unknown
  std::string problem;                   // empty: the source has written nothing else
};

// Errors: unsupported if this user may not read the replication offset; those of the connection.
[[nodiscard]] base::Status check_offset_is_readable(const client::RedisServer& source);

// Waits until the received offset equals the source's, and gives up when the gap has not shrunk for
// five seconds. Reaching an earlier offset is not enough: later bytes would cover up lost ones.
[[nodiscard]] FinalOffset confirm_final_offset(const ReplicationSource& source);

}  // namespace ostraka::migrate
