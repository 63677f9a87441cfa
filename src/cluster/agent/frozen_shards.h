// Thaws shards that an abandoned merge has left frozen (see controller/merge_controller.h).
//
// If the right shard stays frozen for too long, its leader asks the left shard to renounce the
// merge. It thaws only after that answer, because otherwise a delayed absorb step could make both
// shards serve the same keys. Without an answer it stays frozen and asks again.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <functional>
#include <map>
#include <memory>

namespace ostraka::cluster {

class AdminService;

class FrozenShards {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    const ShardReports& reports;
    std::function<const model::Directory&()> directory;  // the directory used for routing
  };

  explicit FrozenShards(Parts parts);

  void begin(AdminService& admin);
  void stop();

 private:
  void tick();
  void ask(model::ShardId shard, const model::ShardFreeze& freeze,
           const model::ShardBounds& bounds);
  void thaw(model::ShardId shard, const model::ShardFreeze& freeze);

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::map<model::ShardId, base::Instant> since_;  // when each shard led here was first seen frozen
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
