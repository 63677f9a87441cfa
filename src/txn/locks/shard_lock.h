// Seals every shard of some keyspaces, whatever the map says: none of them is split or merged then,
// and each turns away all that is not of the attempt. Waits until nothing is staged in them.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/transaction.h"
#include "txn/commit/prepare_timestamps.h"
#include "txn/coordinator.h"

#include <functional>
#include <memory>
#include <set>
#include <vector>

namespace ostraka::txn {

struct SealRequest {
  codec::TransactionName name;
  std::set<model::KeyspaceId> keyspaces;     // that are cut
  std::set<model::KeyspaceId> emptied = {};  // by its commit
  base::Instant deadline;
};

struct Sealed {
  std::vector<codec::KeyName> shards;  // by where they begin
  StageMoments moments;
};

// Of an attempt that seals: the home shard decides it.
[[nodiscard]] codec::TransactionName sealing_name(Coordinator& coordinator, const Attempt& attempt);

// Errors, all definite: nothing stays sealed.
void seal_keyspaces(Coordinator& coordinator, std::shared_ptr<Attempt> attempt, SealRequest request,
                    std::move_only_function<void(base::Result<Sealed>)> done);

}  // namespace ostraka::txn
