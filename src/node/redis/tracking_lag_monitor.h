// Looks that clients with copies of values (CLIENT TRACKING) do not go on with old ones while this
// node is cut off or far behind: it is asked again and again whether it has applied what the
// cluster has, and where it cannot say so in time, all copies are called stale.
//
// Costs nothing while nobody keeps copies. Threads: the node's reactor.
#pragma once

#include "gateway/resp/tracking/tracking.h"
#include "replica/replica.h"

namespace ostraka::node {

class TrackingLagMonitor final : private replica::Read {
 public:
  explicit TrackingLagMonitor(gateway::resp::Tracking& tracking);

  // Twice a second. Null: the node has no copy of the home shard.
  void tick(replica::Replica* replica, base::Instant now);

 private:
  void complete(const base::Result<base::ByteView>& results) override;

  gateway::resp::Tracking& tracking_;
  base::Buffer question_;
  bool asks_ = false;
  base::Instant requested_at_;
};

}  // namespace ostraka::node
