// Waiting out the difference of the clocks, where a keyspace asks for it: what gets its moment that
// long after it began has a later one than all that was over by then, in whichever shard.
//
// docs/design/0026-commit-wait.md. Threads: pure function.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "router/shard_map.h"

namespace ostraka::router {

// The longest one of the keyspaces that the command names.
[[nodiscard]] base::Duration commit_wait_of(const ShardMap& map, base::ByteView command);

}  // namespace ostraka::router
