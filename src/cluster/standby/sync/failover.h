// Automatic failover: the leader of a standby's meta shard takes the lock when the primary has lost
// it.
//
// Invariant: the standby takes the lock only if no node of the primary holds it, and only if the
// standby has every write that the primary has acknowledged. An armed lock proves that the standby
// has confirmed those writes. The progress record and the shards prove that it still has them.
//
// Failures:
// - The leader fails after it has taken the lock: its successor finds the lock taken, and promotes.
// - The lock's cluster was unavailable: all leases may have expired, so the standby leaves a
//   healthy primary one TTL to take the lock again.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"
#include "routing/router/shard_client.h"

#include <functional>

namespace ostraka::standby {

class Failover {
 public:
  // For one epoch of the mode, which must have a lock.
  Failover(const SyncHost& host, router::ClusterRouter& router, const Pairing& pairing,
           std::function<void(PairId)> promote);

  // One step at a time, and none after a cancelled step.
  port::Task<base::Status> step();
  // Whether the standby could take over, as of the last step.
  [[nodiscard]] bool is_ready() const { return is_ready_; }

 private:
  port::Task<base::Status> take_over_if_due(LockView view);

  port::Executor& executor_;
  cluster::Log& log_;
  const router::ShardClient client_;
  const std::function<void(PairId)> promote_;
  const Pairing pairing_;
  LockStore lock_;
  bool is_ready_ = false;
  bool was_free_ = false;
  base::Instant not_before_;
};

}  // namespace ostraka::standby
