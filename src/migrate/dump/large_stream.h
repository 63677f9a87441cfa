// A stream with more in it than one command may look at, read in parts: entries first, then who has
// which of them.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "client/redis_client.h"

#include <string>
#include <string_view>

namespace ostraka::migrate {

// With its form in front, as rdb::write_stream() gives it. Errors: those of the client; the
// server's own, as invalid_argument.
[[nodiscard]] base::Result<std::string> read_large_stream(client::RedisClient& client,
                                                          std::string_view key);

}  // namespace ostraka::migrate
