// Applies the commands of an append-only file to the cluster, each exactly once.
//
// Prints its results and returns the exit code. Threads: one.
#pragma once

#include "cli/client/redis_server.h"
#include "cli/migrate/expiry/deferred_expiry.h"
#include "cli/migrate/source/source.h"

#include <cstdint>
#include <set>

namespace ostraka::migrate {

// `parts` must have been surveyed, and their snapshot loaded. `databases` are the target databases
// that the file writes to; a FLUSHALL in the file empties only these.
[[nodiscard]] int replay_commands(const SourceParts& parts, const client::RedisServer& target,
                                  const std::set<std::uint64_t>& databases,
                                  DeferredExpiries& deferred);

}  // namespace ostraka::migrate
