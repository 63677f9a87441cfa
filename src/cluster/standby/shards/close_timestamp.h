// Closes a timestamp in all shards of some parts: none of them then gives a write this timestamp or
// an earlier one, except for transactions that are already prepared.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/changes/change_log.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"
#include "routing/router/shard_client.h"

#include <vector>

namespace ostraka::standby {

// Waits without a deadline for an unavailable shard, and for a clock that is too far behind.
port::Task<base::Status> close_timestamp(router::ClusterRouter* router,
                                         std::vector<model::KeyspaceId> parts,
                                         codec::Timestamp timestamp);

// The broadcast of close_timestamp(). `check` may be null; it returns ShardReply::repeats_because.
using ChangeLogCheck = const char* (*)(const codec::ChangeLogStatus& status);
[[nodiscard]] router::Broadcast closing_broadcast(std::vector<model::KeyspaceId> parts,
                                                  codec::Timestamp timestamp, ChangeLogCheck check);

}  // namespace ostraka::standby
