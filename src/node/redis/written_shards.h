// The shards that one client connection has written, and how many replicas have those writes.
//
// With consensus an acknowledged write is on a majority, so nobody is asked. A primary, or the head
// of a chain, may acknowledge with fewer replicas than it has, so it is asked how far they are.
// Counts are lower bounds. Threads: one reactor.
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
