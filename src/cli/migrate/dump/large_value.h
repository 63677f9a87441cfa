// Reads a collection that is too large for DUMP in pages. The result is not a snapshot: it may or
// may not include concurrent changes.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"

#include <string>
#include <string_view>

namespace ostraka::migrate {

// Returns the RDB value with its type byte, as rdb::write_value() does, or an empty string if the
// key no longer exists. Errors: those of the client; invalid_argument for an error reply.
[[nodiscard]] base::Result<std::string> read_large_value(client::RedisClient& client,
                                                         std::string_view key);

}  // namespace ostraka::migrate
