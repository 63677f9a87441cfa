// What the handlers of administrative requests share: the parts of the control plane, and access to
// the directory with retries.
//
// Requests that change the directory wait in a bounded queue, because concurrent compare-and-sets
// would defeat each other. The next request starts its read when the previous one first waits, and
// DirectoryAccess orders that read after the previous write. A request that waits for other nodes
// therefore delays no other request.
//
// Threads: one reactor. Handlers run only on the leader of the meta shard.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/caches/cache_limits.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/manual_placement.h"
#include "cluster/controller/merge_controller.h"
#include "cluster/controller/ring_controller.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/directory/directory_access.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "cluster/rpc/shutdown_signal.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"

#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace ostraka::cluster {
class SharedStorageService;
}  // namespace ostraka::cluster

namespace ostraka::multi_leader {
class Service;
}  // namespace ostraka::multi_leader

namespace ostraka::standby {
class Service;
}  // namespace ostraka::standby

namespace ostraka::admin {

// The reply is JSON.
using Reply = base::Result<std::string>;

// The field "name" of a request body; empty if there is none.
[[nodiscard]] std::string name_in(const std::string& body);
// A not_found error. `what` is "keyspace" or "node".
[[nodiscard]] std::unexpected<base::Error> not_found_error(const char* what,
                                                           const std::string& name);

class RequestContext {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::ClusterRouter& router;
    const cluster::ShardReports& reports;
    const cluster::NodeReports& nodes;
    cluster::DirectoryAccess& directory;
    cluster::MergeController& merge_controller;
    cluster::ManualPlacement& orders;
    cluster::Controller& controller;
    cluster::ShardRecovery& recovery;
    cluster::RingController& rings;
    cluster::SharedStorageService& shared_storage;
    standby::Service& standby;
    const multi_leader::Service& sites;
  };

  explicit RequestContext(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] const Parts& parts() const { return parts_; }
  [[nodiscard]] cluster::CacheLimits& cache_limits() { return cache_limits_; }
  // As cluster::adapt_to_version(), and also checks the record against the cluster's engine.
  [[nodiscard]] base::Status adapt_to_cluster(model::KeyspaceRecord& record, bool is_new) const;
  [[nodiscard]] port::TaskGroup& tasks() { return tasks_; }
  [[nodiscard]] base::Instant now() const { return parts_.executor.now(); }
  [[nodiscard]] model::ClusterVersion version() const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

  // Waits for the earlier attempts, reads the directory and runs the task `change(directory)`.
  // Repeats this while the task fails with stale_epoch: the controller and the shard agents do not
  // use the queue. Error: busy, if the queue is full or the time limit passes.
  template <typename Change>
  std::invoke_result_t<Change&, cluster::ReadDirectory> attempt(Change change) {
    const base::Instant deadline = now() + kAttemptsLimit;
    while (true) {
      OSTRAKA_CO_ASSIGN(cluster::ReadDirectory directory, co_await read_in_turn(deadline));
      auto result = co_await change(std::move(directory));
      if (result.has_value() || result.error().code != base::ErrorCode::stale_epoch) {
        co_return result;
      }
    }
  }
  // Commits the change and wakes the controller.
  port::Task<base::Status> write(cluster::ReadDirectory now, cluster::DirectoryChange change);
  template <typename Record>
  port::Task<base::Status> write_record(cluster::ReadDirectory now, const Record& record) {
    cluster::DirectoryChange change;
    change.put(record);
    return write(std::move(now), std::move(change));
  }

  // Returns false from within stop(), while a reply can still be sent.
  port::Task<bool> pause(base::Duration duration);
  // Fails the queued requests, and ends the pauses.
  void stop();

 private:
  using Turn = port::Completion<base::Result<cluster::ReadDirectory>>;

  // Including its write, a request must end before the client times out. Otherwise it could take
  // effect after a later command that was meant to undo it.
  static constexpr base::Duration kAttemptsLimit = base::Duration::seconds(5);

  Turn read_in_turn(base::Instant deadline);
  port::Task<> serve_queue();

  Parts parts_;
  cluster::CacheLimits cache_limits_{
      {parts_.executor, parts_.store, parts_.router, parts_.directory}};
  // By deadline, so that a request that is repeated goes before those that arrived after it.
  std::multimap<base::Instant, Turn::Callback> queue_;
  bool is_serving_queue_ = false;
  cluster::ShutdownSignal shutdown_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::admin
