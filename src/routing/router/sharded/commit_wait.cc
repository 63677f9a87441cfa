#include "routing/router/sharded/commit_wait.h"

#include "codec/command/operation.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::router {

base::Duration commit_wait_of(const ShardMap& map, base::ByteView command) {
  if (!map.has_commit_waits()) {
    return {};
  }
  std::uint64_t longest_ms = 0;
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    // Internal operations do not wait: the clients of a migrating database are blocked on them.
    if (codec::is_shard_operation(operation.code) ||
        operation.code == codec::OpCode::import_chunk) {
      return {};
    }
    for (const model::KeyspaceId id : {operation.keyspace, operation.keyspace2}) {
      if (const model::KeyspaceRecord* const keyspace = map.keyspace(id)) {
        longest_ms = std::max(longest_ms, keyspace->commit_wait_ms);
      }
    }
  }
  return base::Duration::milliseconds(static_cast<std::int64_t>(longest_ms));
}

}  // namespace ostraka::router
