// Behaviour of commands that starts with a cluster version, because nodes of an older release would
// misread or ignore it (docs/design/0008).
#pragma once

#include "gateway/resp/server/server_context.h"
#include "model/cluster_version.h"

namespace ostraka::gateway::resp {

// Cursors of SCAN, HSCAN, SSCAN and ZSCAN are below 2^53, so that a double holds them exactly.
[[nodiscard]] inline bool has_short_cursors(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionShortCursors;
}

// APPEND carries the size limit of a string in its log entry.
[[nodiscard]] inline bool limits_append(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionAppendLimit;
}

}  // namespace ostraka::gateway::resp
