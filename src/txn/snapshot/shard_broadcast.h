// mvcc_status or retain_history, asked of every shard of a keyspace, whatever the map says.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "txn/coordinator.h"

#include <functional>
#include <vector>

namespace ostraka::txn {

// By question; each has at least one.
using MvccStatuses = std::vector<std::vector<codec::MvccStatus>>;

// `questions` have no key, and are all reads or all writes. Errors are definite: to keep a past
// twice does no harm.
void broadcast_to_shards(Coordinator& coordinator, std::vector<codec::Operation> requests,
                         base::Instant deadline,
                         std::move_only_function<void(base::Result<MvccStatuses>)> done);

}  // namespace ostraka::txn
