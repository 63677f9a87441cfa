// Reads a stream that is too large for DUMP in pages: first the entries, then the consumer groups
// and their pending entries.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"

#include <string>
#include <string_view>

namespace ostraka::migrate {

// Returns the RDB value with its type byte, as rdb::write_stream() does. Errors: those of the
// client; invalid_argument for an error reply.
[[nodiscard]] base::Result<std::string> read_large_stream(client::RedisClient& client,
                                                          std::string_view key);

}  // namespace ostraka::migrate
