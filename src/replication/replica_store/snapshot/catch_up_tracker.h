// Tracks the followers of one shard that need the log entries after a snapshot: from the start of
// its export until the follower has caught up. If the leader dropped those entries earlier, the
// follower would need another snapshot, and under a steady load it would never catch up.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/protocol.h"

#include <map>
#include <optional>

namespace ostraka::store {

class CatchUpTracker {
 public:
  // A snapshot at `index` is being exported, sent or installed.
  void on_snapshot(model::NodeId follower, model::LogIndex index, base::Instant now);
  // Follows the progress in the leader's status. Forgets each follower that has reached
  // `caught_up`, has left the shard, or has not been heard since `heard_since`.
  void update(const protocol::ProtocolStatus& leader, model::LogIndex caught_up, base::Instant now,
              base::Instant heard_since);
  void clear() { followers_.clear(); }

  [[nodiscard]] bool empty() const { return followers_.empty(); }
  // The entries after this index are needed; none if no follower is tracked.
  [[nodiscard]] std::optional<model::LogIndex> lowest() const;

 private:
  struct Follower {
    model::LogIndex index;
    base::Instant heard;
  };

  std::map<model::NodeId, Follower> followers_;
};

}  // namespace ostraka::store
