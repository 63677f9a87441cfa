// Dumps the local replica of the meta shard for `redis-cli --rdb`, once it has applied every write
// that was acknowledged anywhere before the request.
//
// Threads: one reactor. Destroy it before the node's store.
#pragma once

#include "gateway/resp/server_info.h"
#include "node/lifecycle/node_context.h"

#include <memory>

namespace ostraka::node {

[[nodiscard]] std::unique_ptr<gateway::resp::DumpRequest> request_meta_shard_dump(
    NodeContext& node);

}  // namespace ostraka::node
