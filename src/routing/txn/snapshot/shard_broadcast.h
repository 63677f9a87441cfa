// Sends mvcc_status or retain_history to every shard of a keyspace, even if the shard map is stale.
//
// Unlike ShardClient::call_all(), it runs inside the router, and sends each shard one command for
// all keyspaces. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "port/task/task.h"
#include "routing/txn/coordinator.h"

#include <vector>

namespace ostraka::txn {

// The shards' statuses for each request. No inner list is empty.
using MvccStatuses = std::vector<std::vector<codec::MvccStatus>>;

// `requests` have no key, and are all reads or all writes. Errors are reported as definite, because
// retaining history is idempotent.
port::Task<base::Result<MvccStatuses>> broadcast_to_shards(Coordinator* coordinator,
                                                           std::vector<codec::Operation> requests,
                                                           base::Instant deadline);

}  // namespace ostraka::txn
