// The progress of a client's session, for session consistency: what a replica must have applied
// before it may answer the session's next read. Design: docs/design/0023.
//
// Threads: value types.
#pragma once

#include "base/time.h"
#include "model/ids.h"

namespace ostraka::router {

// What a replica of a shard has applied.
struct ReplicaProgress {
  model::ShardId shard = {};
  model::Term term = {};
  model::LogIndex index = {};

  // The term distinguishes the surviving log from a log that diverged at a failover.
  [[nodiscard]] bool has_reached(const ReplicaProgress& other) const {
    return shard == other.shard && term >= other.term && index >= other.index;
  }
  friend bool operator==(const ReplicaProgress&, const ReplicaProgress&) = default;
};

struct SessionProgress {
  // Everything that the session has written or seen was committed by this time, on this process's
  // clock. Any replica that has all commits up to then may answer.
  base::Instant seen_by;
  // The progress of the replica that answered last, if the session has done nothing since;
  // otherwise it names no shard. A replica of the same shard that has reached this point may answer
  // without contacting the leader.
  ReplicaProgress last_read = {};

  // The client's read placement preferences.
  base::Instant leader_until = {};  // until then, only leaders answer
  bool restricts_replicas = true;   // false: after that, any replica, as without a session

  // Call after a write, or after a read that the router has not tracked.
  void catch_up(base::Instant now) {
    seen_by = now;
    last_read = {};
  }
};

}  // namespace ostraka::router
