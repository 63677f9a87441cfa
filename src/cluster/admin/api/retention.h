// The retention of history and of the change stream, which take effect in each shard separately.
// A reply waits for the shards, so that a client can rely on the setting at once.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/keyspace_changes.h"
#include "cluster/admin/api/request_context.h"

namespace ostraka::admin {

// For an unsharded database, whose settings are in the meta shard's state instead of the directory.
port::Task<base::Status> write_unsharded_retention(RequestContext* context,
                                                   const KeyspaceRequest* request,
                                                   model::KeyspaceRecord record,
                                                   base::Instant deadline);

// If the keyspace has the setting or the request sets it, these wait at most three seconds for all
// shards, and add "..._ms", "..._in_force" and "..._since_ms" (null unless in force) to the view.
port::Task<> await_history(RequestContext* context, const KeyspaceRequest* request,
                           KeyspacePlan* plan, base::Instant deadline);
port::Task<> await_change_stream(RequestContext* context, const KeyspaceRequest* request,
                                 KeyspacePlan* plan, base::Instant deadline);

}  // namespace ostraka::admin
