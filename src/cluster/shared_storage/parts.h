// What the components of shared storage use on their node. All of it outlives them.
#pragma once

#include "base/prng.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/task/wait.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"
#include "storage/tables/table_cache.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace ostraka::cluster {

class AdminService;

// Executor lanes, after those of storage/tables/options.h.
inline constexpr unsigned kFirstCheckpointLane = tables::kFirstStoreLane + tables::kStoreLanes;
inline constexpr unsigned kCheckpointLanes = 4;
inline constexpr unsigned kFirstLoadLane = kFirstCheckpointLane + kCheckpointLanes;
inline constexpr unsigned kStoreSearchLane = kFirstLoadLane + kCheckpointLanes;

struct SharedStorageParts {
  port::Executor& executor;
  store::Store& store;
  port::Engine& engine;
  router::ClusterRouter& router;
  DirectoryAccess& directory;
  std::shared_ptr<tables::TableCache> tables;
  Log& log;
  base::Prng prng;
  bool is_encrypted = false;               // the data directory
  std::optional<std::uint64_t> fork = {};  // none: unknown, so this node writes to no store
  AdminService* admin = nullptr;           // set before the first tick

  [[nodiscard]] bool may_record_state() const {
    return store.find(model::kMetaShard)->cluster_version() >= model::kClusterVersionStoreChanges;
  }

  [[nodiscard]] bool may_write_checkpoints() const {
    return store.find(model::kMetaShard)->cluster_version() >=
           model::kClusterVersionStoreCheckpoints;
  }

  // A task that runs `job` with the table cache on a pool thread. The job must own what it uses.
  template <typename Job>
  [[nodiscard]] auto run_blocking(unsigned lane, Job job) const {
    return port::run_blocking(lane, [cache = tables, own = std::move(job)] { return own(*cache); });
  }
};

}  // namespace ostraka::cluster
