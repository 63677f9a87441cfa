// What the components of shared storage use on their node. All of it outlives them.
#pragma once

#include "base/prng.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "port/engine.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"
#include "storage/tables/table_cache.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

namespace ostraka::cluster {

class AdminService;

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
  std::shared_ptr<bool> alive = std::make_shared<bool>(true);

  [[nodiscard]] bool may_record_state() const {
    return store.find(model::kMetaShard)->cluster_version() >= model::kClusterVersionStoreChanges;
  }

  // Runs `job` with the table cache on a pool thread, and passes its result to `done`.
  template <typename Job, typename Done>
  void run_blocking(unsigned lane, Job job, Done done) const {
    auto result = std::make_shared<std::invoke_result_t<Job, tables::TableCache&>>();
    executor.run_blocking(
        lane, [cache = tables, job = std::move(job), result] { *result = job(*cache); },
        guarded([done = std::move(done), result]() mutable { done(std::move(*result)); }));
  }

  // The callback does nothing once the components have stopped.
  template <typename Callback>
  [[nodiscard]] auto guarded(Callback callback) const {
    return [token = std::weak_ptr(alive), own = std::move(callback)](auto&&... values) mutable {
      if (!token.expired()) {
        own(std::forward<decltype(values)>(values)...);
      }
    };
  }
};

}  // namespace ostraka::cluster
