// Fetches the dump of a running Redis, or of every master of a Redis Cluster.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/internal/following.h"
#include "cli/internal/import/source.h"
#include "cli/internal/redis_server.h"

#include <span>
#include <string>

namespace ostraka::cli {

// The dumps are kept in nameless files in the folder `spool`. If `following` is not null, it takes
// over each server's replication stream, in the order of the parts. Errors name the server.
[[nodiscard]] base::Result<SourceParts> fetch_dumps(std::span<const RedisServer> servers,
                                                    const std::string& spool, Following* following);

}  // namespace ostraka::cli
