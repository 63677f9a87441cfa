// Sees to it that no shard stays frozen: when a merge was begun and whoever ordered it is gone, the
// leader of the right shard asks whether it still can come about, and thaws when it cannot.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "store/store.h"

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
    std::function<const model::Directory&()> directory;  // as clients are routed by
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
  std::map<model::ShardId, base::Instant> since_;  // those that are led here, as it was first seen
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
