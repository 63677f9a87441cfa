// Tracks the shards that one client connection has written, and how many replicas have those
// writes, for WAIT.
//
// With consensus an acknowledged write is on a majority, so the leader is asked only if the client
// wants more. A primary, or the head of a chain, may acknowledge before all its replicas have the
// write, so it is always asked for their progress. Counts are lower bounds.
// Threads: one reactor.
#pragma once

#include "gateway/resp/server_info.h"
#include "node/lifecycle/node_context.h"
#include "node/redis/log_progress_queries.h"

#include <memory>

namespace ostraka::node {

// Both arguments outlive the tracker.
[[nodiscard]] std::unique_ptr<gateway::resp::WriteTracker> track_written_shards(
    NodeContext& node, LogProgressQueries& queries);

}  // namespace ostraka::node
