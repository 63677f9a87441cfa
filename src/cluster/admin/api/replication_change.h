// Changes of a keyspace's replication settings in place: the rules of primary-backup shards
// (docs/design/0021) and the quorums of a ring (docs/design/0022).
//
// The keyspace's record gets the new settings at once. They take effect later, in each shard or in
// the ring, also if the request has ended by then.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/keyspace_changes.h"
#include "cluster/admin/api/request_context.h"

namespace ostraka::admin {

// Validates the change from `before`, and prepares the ring of `after`. Errors: invalid_argument,
// unsupported (the cluster version), no_quorum (too few nodes).
[[nodiscard]] base::Status plan_replication_change(const RequestContext& context,
                                                   const model::Directory& directory,
                                                   const model::KeyspaceRecord& before,
                                                   model::KeyspaceRecord& after);

// Adds "replication_change" to the view, unless the keyspace's settings are in force.
void add_replication_change(const RequestContext& context, const model::Directory& directory,
                            const model::KeyspaceRecord& keyspace, nlohmann::ordered_json& view);

// If the request alters these settings, waits at most three seconds for them, and adds
// "replication_in_force" and possibly "replication_change" to the view.
port::Task<> await_replication(RequestContext* context, const KeyspaceRequest* request,
                               KeyspacePlan* plan, base::Instant deadline);

}  // namespace ostraka::admin
