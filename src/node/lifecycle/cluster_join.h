// Joins an existing cluster. A new node has no identity until the cluster assigns one.
//
// Asks the member given in --join, follows redirects to the leader, and gives up after a bounded
// number of attempts.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "node/lifecycle/node_context.h"
#include "port/task/task.h"

namespace ostraka::node {

// Puts the identity, members and engine into the context. Every error is fatal.
port::Task<base::Status> join_cluster(NodeContext* node);

}  // namespace ostraka::node
