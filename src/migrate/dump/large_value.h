// Collections with more in them than one command may look at, read in parts. What is changed
// meanwhile is in it as it was before or after.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "client/redis_client.h"

#include <string>
#include <string_view>

namespace ostraka::migrate {

// With its form in front, as rdb::write_value() gives it; empty: it has gone. Errors: those
// of the client; the server's own, as invalid_argument.
[[nodiscard]] base::Result<std::string> read_large_value(client::RedisClient& client,
                                                         std::string_view key);

}  // namespace ostraka::migrate
