// Applies the log entries that `ostraka recover` has left to the server
// (storage/kv/deferred_log.h).
//
// The replica stays open and salvaged meanwhile, so it keeps other replicas out of its key range,
// and is deleted as usual if the cluster serves its keys already. The stored entries are removed
// after the last is applied, so a crash only repeats work.
//
// Threads: one reactor. Ownership: owned by the store.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/recovery/log_tail_replay.h"
#include "replication/replica_store/recovery/table_wait.h"

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class DeferredLogs {
 public:
  using OpenChild = std::move_only_function<void(model::ShardId shard, model::ShardId child)>;

  DeferredLogs(Context& context, OpenChild open_child);

  // As Store::complete_salvage().
  [[nodiscard]] bool complete(model::ShardId shard);
  void add_waits(std::map<model::ShardId, TableWait*>& waits);
  void stop() { replays_.clear(); }

 private:
  struct Replay {
    TableWait tables;
    std::vector<port::LogEntry> entries = {};
  };

  void work();
  [[nodiscard]] bool is_deferred(model::ShardId shard);
  [[nodiscard]] base::Status advance(model::ShardId shard, Replay& replay);
  [[nodiscard]] LogTailReplay::NeighbourState neighbour_state(model::ShardId right,
                                                              model::LogIndex frozen_at);

  Context& context_;
  OpenChild open_child_;
  std::unique_ptr<port::Timer> timer_;
  std::map<model::ShardId, Replay> replays_;
};

}  // namespace ostraka::store
