// The range that SCAN, KEYS and DBSIZE cover. Normally it is the whole keyspace, or the keys with a
// pattern's prefix. On a Redis Cluster address it has only the slots that this node owns, because
// clients query every master and combine the replies.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/server/server_context.h"
#include "model/shard.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// A range [begin, end) of positions (codec/cluster/position.h). An empty end is unbounded.
struct ScanPart {
  std::string begin;
  std::string end;
};

// The start of a key up to the end of its hash tag; empty if it has no tag. All keys that begin
// with this text are in one slot.
[[nodiscard]] base::ByteView through_hash_tag(base::ByteView key);

// A range that holds all keys that match the pattern. It is the whole keyspace if the keys with the
// pattern's prefix are not adjacent.
[[nodiscard]] ScanPart positions_matching(model::Partition partition, base::ByteView pattern);

// The next range of a scan of `within` that has covered everything before the position; nullopt at
// the end.
[[nodiscard]] std::optional<ScanPart> scan_from(const ServerContext& server, const ScanPart& within,
                                                base::ByteView position);

}  // namespace ostraka::gateway::resp
