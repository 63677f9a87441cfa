// Keeps serializable reads away from the local replica until it has caught up once.
//
// A restarted replica resumes from its last checkpoint, and applies the rest of its log only when a
// leader confirms it. A read in between would show an older revision than this node has already
// shown, or data from before a compaction. Threads: one reactor. The client outlives the task.
#pragma once

#include "gateway/etcd/call/keyspace_client.h"
#include "port/task/task.h"

namespace ostraka::gateway::etcd_api {

port::Task<> await_replica_catch_up(KeyspaceClient* client);

}  // namespace ostraka::gateway::etcd_api
