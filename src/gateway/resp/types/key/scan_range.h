// What SCAN, KEYS and DBSIZE see: the whole keyspace. On an address that speaks Redis Cluster the
// slots that this node answers for, since clients ask every master and put the answers together.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/server/server_context.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// Positions (codec/cluster/position.h) of [begin, end); an empty end: to the last one.
struct ScanPart {
  std::string begin;
  std::string end;
};

// Where a walk goes on that has seen everything in front of a position; none: it is over.
[[nodiscard]] std::optional<ScanPart> scan_from(const ServerContext& server,
                                                base::ByteView position);

}  // namespace ostraka::gateway::resp
