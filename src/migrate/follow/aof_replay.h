// Applies the commands of an append-only file to the cluster, each exactly once.
//
// Threads: one. Prints, and returns the exit code.
#pragma once

#include "client/redis_server.h"
#include "migrate/expiry/deferred_expiry.h"
#include "migrate/source/source.h"

#include <cstdint>
#include <set>

namespace ostraka::migrate {

// `parts` have been surveyed and their snapshot is loaded. `databases` are those of the cluster
// that the file writes to: a FLUSHALL in the file empties no other.
[[nodiscard]] int replay_commands(const SourceParts& parts, const client::RedisServer& target,
                                  const std::set<std::uint64_t>& databases, DeferredExpiries& held);

}  // namespace ostraka::migrate
