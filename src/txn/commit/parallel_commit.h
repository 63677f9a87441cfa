// A transaction whose shards all stage their parts at the same time. It has committed when the last
// one has, so the answer takes one round of their logs; the releases follow.
//
// Threads: one reactor.
#pragma once

#include "codec/operation.h"
#include "txn/commit/commit_batcher.h"
#include "txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

// As commit_in_two_phases(), which it uses where one round would be wrong or unwise. For an attempt
// that has claimed nothing, and whose command is tried again after a conflict.
void commit_in_fewest_rounds(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                             std::vector<codec::Operation> operations, OnCommitted done);

}  // namespace ostraka::txn
