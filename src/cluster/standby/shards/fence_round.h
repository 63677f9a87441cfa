// Sets the standby fence (codec/standby/steps.h) of all shards of some parts.
//
// The round first takes a new epoch from the progress record, so a late request of an earlier round
// has no effect. If a shard has a higher epoch, as after an unsafe recovery of the meta shard, the
// round starts again above it. It waits for unavailable shards without a deadline. Two rounds
// must not cover the same part at the same time.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/progress_store.h"
#include "codec/standby/steps.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::standby {

struct FenceOrder {
  std::vector<model::KeyspaceId> parts = {};  // local IDs (parts.h)
  codec::StandbyMode mode = codec::StandbyMode::open;
  std::int64_t retention_ms = 0;
  bool clears = false;
  bool raises_revisions = false;
  bool expects_copy = false;
  bool drains = false;  // the round also waits until no shard has a write intent or shard lock
};

// The reports of all shards, combined.
struct FenceOutcome {
  codec::Timestamp latest_clock = 0;
  codec::Timestamp latest_change = 0;  // final if the round drained a fence that is not open
  std::set<model::KeyspaceId> lost_writes =
      {};  // the parts with StandbyFenceReport::has_lost_writes

  // Errors: history_diverged.
  [[nodiscard]] base::Status check_no_lost_writes() const;
};

// While the round runs, `blocker` says what it is waiting for; it may be null. Errors: those of
// ProgressStore::write(); malformed.
port::Task<base::Result<FenceOutcome>> run_fence_round(router::ClusterRouter* router,
                                                       ProgressStore* store, FenceOrder order,
                                                       std::string* blocker = nullptr);

}  // namespace ostraka::standby
