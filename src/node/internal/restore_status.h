// Adds an unfinished `ostraka backup restore` to /status.
//
// Threads: one reactor.
#pragma once

#include "node/internal/node_context.h"

#include <string>

namespace ostraka::node {

// Returns `status`, a JSON object, with "unfinished_restore": true if this node's replica of the
// home shard has the note of a restore. The read is local, so it works without a quorum.
[[nodiscard]] std::string with_restore_status(const NodeContext& node, std::string status);

}  // namespace ostraka::node
