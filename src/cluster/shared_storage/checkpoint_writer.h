// Uploads the checkpoints of the shards that this node leads: one after each flush, and one for a
// change that needs no flush. A new leader does not know what the store has, and writes its own.
//
// Design: docs/design/0059. Threads: one reactor. Limits: four uploads at a time, and one per
// shard.
#pragma once

#include "base/time.h"
#include "cluster/shared_storage/checkpoint_draft.h"
#include "cluster/shared_storage/shared_replica.h"
#include "cluster/shared_storage/store_monitor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace ostraka::cluster {

class CheckpointWriter {
 public:
  CheckpointWriter(SharedStorageParts& parts, const StoreMonitor& monitor)
      : parts_(parts), monitor_(monitor) {}

  // `replicas`: all of this node's.
  void poll(const std::vector<SharedReplica>& replicas);
  void stop() { tasks_.cancel(); }
  // Call once the flush whose tables the draft needs is applied.
  void add_flushed(SharedDraft draft);
  // Log-only replicas, or the move of the store, wait for this leader's first checkpoint.
  [[nodiscard]] bool is_urgent(const SharedReplica& shared) const;
  // Of the oldest change that no checkpoint has. None if this node leads no shard that writes them.
  [[nodiscard]] std::optional<base::Duration> oldest_change_age() const;
  [[nodiscard]] std::uint64_t uploads() const { return uploads_; }

 private:
  // A checkpoint that the store has.
  struct Stored {
    model::Epoch epoch;
    model::LogIndex index;
    model::Term term;
    model::KeyspaceRecord keyspace;
    tables::Location location;
    bool has_sources = false;  // `store attach` would also find their dropped keyspaces
  };
  struct LedShard {
    std::optional<Stored> stored = {};
    base::Instant changed_at = base::Instant::never();  // the first change after it
    SharedDraft waiting = {};
    base::Instant retry_at = {};
  };

  [[nodiscard]] bool is_due(const SharedReplica& shared, const LedShard& led) const;
  void begin(const SharedReplica& shared, LedShard& led);
  port::Task<base::Result<SharedDraft>> draft_present_state(model::ShardId shard);
  port::Task<base::Status> write(model::ShardId shard, SharedDraft draft, unsigned lane);
  void on_stored(const CheckpointDraft& draft, const tables::Location& location);

  SharedStorageParts& parts_;
  const StoreMonitor& monitor_;
  std::map<model::ShardId, LedShard> led_;
  std::array<model::ShardId, kCheckpointLanes> writing_ = {};  // by lane; none: it is free
  std::uint64_t uploads_ = 0;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
