// The range that SCAN, KEYS and DBSIZE cover. Normally it is the whole keyspace. On a Redis Cluster
// address it is the slots that this node owns, because clients query every master and combine the
// replies.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/server/server_context.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// A range [begin, end) of positions (codec/cluster/position.h). An empty end is unbounded.
struct ScanPart {
  std::string begin;
  std::string end;
};

// The next range of a scan that has covered everything before the position; nullopt at the end.
[[nodiscard]] std::optional<ScanPart> scan_from(const ServerContext& server,
                                                base::ByteView position);

}  // namespace ostraka::gateway::resp
