// Finds what is wrong for the clients of this node (cluster/admin/reports/health.h).
//
// Threads: one reactor. It asks no other node, and visits every shard once.
#pragma once

#include "cluster/admin/reports/health.h"
#include "cluster/admin/status/node_status.h"
#include "node/lifecycle/node_context.h"

#include <vector>

namespace ostraka::node {

[[nodiscard]] std::vector<admin::Finding> findings_of(NodeContext& node,
                                                      const admin::NodeFacts& facts);

}  // namespace ostraka::node
