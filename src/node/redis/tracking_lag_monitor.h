// Protects client-side caches (CLIENT TRACKING) while this node is partitioned or lagging. It
// repeatedly checks that the node has applied everything committed, and invalidates all cached keys
// if that cannot be confirmed in time.
//
// Does no work while no client uses tracking.
// Threads: the node's reactor.
#pragma once

#include "gateway/resp/tracking/tracking.h"
#include "replication/replica/replica.h"

namespace ostraka::node {

class TrackingLagMonitor final : private replica::Read {
 public:
  explicit TrackingLagMonitor(gateway::resp::Tracking& tracking);

  // Called twice a second. Null: the node has no replica of the meta shard.
  void tick(replica::Replica* replica, base::Instant now);

 private:
  void complete(const base::Result<base::ByteView>& results) override;

  gateway::resp::Tracking& tracking_;
  base::Buffer question_;
  bool asks_ = false;
  base::Instant requested_at_;
};

}  // namespace ostraka::node
