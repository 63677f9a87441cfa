// Commit wait, for keyspaces that enable it. A write is delayed by the clock skew bound before it
// gets its timestamp, so the timestamp is later than that of everything, in any shard, that had
// completed when the write began.
//
// Design: docs/design/0026. Threads: pure function.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "routing/router/shard_map.h"

namespace ostraka::router {

// The longest commit wait among the keyspaces that the command names.
[[nodiscard]] base::Duration commit_wait_of(const ShardMap& map, base::ByteView command);

}  // namespace ostraka::router
