// Makes this node's replicas match their roles. Design: docs/design/0060.
//
// The configuration says whether a replica should be log-only. A replica drops its data once the
// shard can do without it, and gets data from a snapshot of the leader. If no replica with data is
// left to lead, it loads the shard's checkpoint from the object store instead.
// Threads: the main reactor.
#pragma once

#include "replication/replica_store/internal/context.h"

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class LogOnlyReplicas {
 public:
  explicit LogOnlyReplicas(Context& context);

  // The shard was opened, its configuration has changed, or it has become log-only.
  void on_members(model::ShardId shard);
  // The replica leads and cannot apply its log. While it was away, the others may have made it
  // log-only and collected its tables. It then drops its data in favour of a newer checkpoint.
  void on_missing_table(model::ShardId shard);
  void stop() { timer_.reset(); }

  // The replica is log-only, and should be a full one.
  [[nodiscard]] bool wants_snapshot(const replica::Replica& replica) const;
  // As in Store.
  [[nodiscard]] std::vector<model::ShardId> shards_needing_checkpoint();
  [[nodiscard]] base::Status load_checkpoint(
      model::ShardId shard, replica::LogPosition position, const model::ShardBounds& bounds,
      const std::function<void(port::WriteBatch&)>& put_rows);

 private:
  struct Watched {
    base::Instant ask_at = {};
    // Since when it has known no leader with data, and has been the leader itself.
    base::Instant unled_since = base::Instant::never();
    base::Instant leads_since = base::Instant::never();
    bool lacks_table = false;
  };

  void tick();
  // Returns false if the replica is a full one, as it should be.
  [[nodiscard]] bool follow_role(model::ShardId shard, Watched& watched);
  void watch_leader(const replica::Replica& replica, Watched& watched) const;
  [[nodiscard]] bool needs_checkpoint(model::ShardId shard);
  void drop_data(replica::Replica& replica);
  // Nothing else on this node may be changing the shard's rows.
  [[nodiscard]] bool may_change_state(model::ShardId shard);

  Context& context_;
  std::map<model::ShardId, Watched> watched_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::store
