// Fetches the dump of a running Redis, or of every master of a Redis Cluster.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/migrate/follow/live_import.h"
#include "cli/migrate/source/source.h"

#include <span>
#include <string>

namespace ostraka::migrate {

// The dumps are stored in unlinked files in the directory `spool`. If `following` is not null, it
// takes over each server's replication stream, in the order of the parts. Errors name the server.
// `is_key_by_key`: without `following`, the servers are read without a snapshot.
[[nodiscard]] base::Result<SourceParts> fetch_dumps(std::span<const client::RedisServer> servers,
                                                    const std::string& spool, LiveImport* following,
                                                    bool is_key_by_key);

}  // namespace ostraka::migrate
