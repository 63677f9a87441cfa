// Checks that a standby's position and copies are from the primary's present history.
//
// A position may lie only in the lineage of a keyspace that is later dropped. So once the standby
// has passed, the primary stores the start of the meta shard's timeline, and trusts all earlier
// positions. Later positions lie in that timeline. Design: docs/design/0055.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "port/task/task.h"
#include "routing/changes/merged_row.h"
#include "routing/router/cluster_router.h"

#include <string>

namespace ostraka::standby {

// Waits for unavailable shards without a deadline, and names them in `blocker`. Errors:
// history_diverged, and those of the shards.
port::Task<base::Status> check_position(router::ClusterRouter* router,
                                        changes::KeyspaceStarts copies, codec::Timestamp position,
                                        std::string* blocker);

}  // namespace ostraka::standby
