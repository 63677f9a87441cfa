// The node's own copy of the home shard for `redis-cli --rdb`, as soon as it has every write that
// was acknowledged, anywhere, before somebody asked.
//
// Threads: one reactor. Goes before the node's store.
#pragma once

#include "gateway/resp/server_info.h"
#include "node/lifecycle/node_context.h"

#include <memory>

namespace ostraka::node {

[[nodiscard]] std::unique_ptr<gateway::resp::DumpRequest> request_meta_shard_dump(
    NodeContext& node);

}  // namespace ostraka::node
