// How far a client's session has come: what a copy must have before it may answer the next read.
// docs/design/0023-sessions.md.
//
// Threads: values.
#pragma once

#include "base/time.h"
#include "model/ids.h"

namespace ostraka::router {

// What a copy of a shard has applied.
struct ReplicaProgress {
  model::ShardId shard = {};
  model::Term term = {};
  model::LogIndex index = {};

  // The term tells a log that was continued from one that a takeover has left behind.
  [[nodiscard]] bool has_reached(const ReplicaProgress& other) const {
    return shard == other.shard && term >= other.term && index >= other.index;
  }
  friend bool operator==(const ReplicaProgress&, const ReplicaProgress&) = default;
};

struct SessionProgress {
  // All that the session has written or seen was committed by then, by this process's clock. So a
  // copy that has all commits up to then will do.
  base::Instant seen_by;
  // Of the copy that answered last, if the session has done nothing since; else of no shard. A copy
  // of the same shard that has come as far will do, whenever it last heard of its leader.
  ReplicaProgress last_read = {};

  // How the client wants its reads placed:
  base::Instant leader_until = {};  // before that, only leaders answer
  bool restricts_replicas = true;   // false: afterwards any copy, as without a session

  // Something was written, or seen of which the router has taken no note.
  void catch_up(base::Instant now) {
    seen_by = now;
    last_read = {};
  }
};

}  // namespace ostraka::router
