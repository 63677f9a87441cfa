// Graceful shutdown: leadership is transferred while clients are still served, the front ends
// drain, and a last checkpoint shortens the next start.
//
// Threads: one reactor. Ends within options.stop_limit.
#pragma once

#include "node/lifecycle/node_context.h"
#include "port/executor.h"
#include "port/task/task.h"

namespace ostraka::node {

// `stop_phases` stops the other phases, before the last checkpoint.
port::Task<> stop_node(NodeContext* node, port::Closure stop_phases);

}  // namespace ostraka::node
