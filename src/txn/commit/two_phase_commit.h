// Operations done in all of their shards or in none. All shards but one stage their parts; that one
// then does its part and records the decision in one entry, and the answer is known. The others
// hear of it afterwards. With keys of one shard it is one entry.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/operation.h"
#include "txn/commit/commit_batcher.h"
#include "txn/coordinator.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::txn {

// What the operations point to is kept by `done`. All claims of the attempt are released.
// Errors: conflict and other definite ones; unknown_outcome.
void commit_in_two_phases(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                          std::vector<codec::Operation> operations, OnCommitted done);

// Else a large transaction would be given up on every way through the logs.
[[nodiscard]] std::int64_t lease_for_size_ms(const std::vector<codec::Operation>& operations);

// Of an attempt whose stage or commit a shard has refused with these results.
[[nodiscard]] base::Result<Committed> outcome_of_refusal(Coordinator& coordinator, Attempt& attempt,
                                                         const std::string& results);

// Of a step before the commit: whatever became of that, the transaction was not done.
[[nodiscard]] base::Error not_committed(const base::Error& error);

}  // namespace ostraka::txn
