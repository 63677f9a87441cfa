// Sends mvcc_status or retain_history to every shard of a keyspace, even if the shard map is stale.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "routing/txn/coordinator.h"

#include <functional>
#include <vector>

namespace ostraka::txn {

// The shards' statuses for each request. No inner list is empty.
using MvccStatuses = std::vector<std::vector<codec::MvccStatus>>;

// `requests` have no key, and are all reads or all writes. Errors are reported as definite, because
// retaining history is idempotent.
void broadcast_to_shards(Coordinator& coordinator, std::vector<codec::Operation> requests,
                         base::Instant deadline,
                         std::move_only_function<void(base::Result<MvccStatuses>)> done);

}  // namespace ostraka::txn
