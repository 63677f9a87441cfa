// Keeps the two data models apart. An etcd keyspace stores its rows as ordinary keys, so a Redis
// operation could expose password hashes or damage the store, and an etcd command would write such
// rows among the keys of Redis clients.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "routing/router/shard_map.h"

namespace ostraka::router {

[[nodiscard]] constexpr bool is_etcd_operation(codec::OpCode code) {
  return code == codec::OpCode::etcd_read || code == codec::OpCode::etcd_write;
}

// Errors: unsupported. A sharded keyspace that the map lacks passes, because routing reports it.
[[nodiscard]] base::Status check_api(const ShardMap& map, const codec::Operation& operation);
// For a flush or a swap, which other sites would not learn of. Errors: unsupported.
[[nodiscard]] base::Status check_not_multi_leader(const ShardMap& map,
                                                  const codec::Operation& operation);

}  // namespace ostraka::router
