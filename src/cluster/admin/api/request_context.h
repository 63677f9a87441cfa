// What the handlers of administrative requests share: the parts of the control plane, and access to
// the directory with retries.
//
// Requests that change the directory wait in a bounded queue, because concurrent compare-and-sets
// would defeat each other. The next request starts its read when the previous handler has returned,
// and DirectoryAccess orders that read after the handler's write. A request that then waits for
// other nodes therefore delays no other request.
//
// Threads: one reactor. Handlers run only on the leader of the meta shard.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/manual_placement.h"
#include "cluster/controller/merge_controller.h"
#include "cluster/controller/ring_controller.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/directory/directory_access.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/router.h"

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ostraka::cluster {
class SharedStorageService;
}  // namespace ostraka::cluster

namespace ostraka::admin {

// The reply is JSON.
using OnReply = std::move_only_function<void(base::Result<std::string>)>;

// The field "name" of a request body; empty if there is none.
[[nodiscard]] std::string name_in(const std::string& body);
// A not_found error. `what` is "keyspace" or "node".
[[nodiscard]] std::unexpected<base::Error> not_found_error(const char* what,
                                                           const std::string& name);

class RequestContext {
 public:
  // `now` is the directory, read after the request arrived.
  using Handler =
      std::function<void(const std::string& body, cluster::ReadDirectory now, OnReply on_reply)>;
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::Router& router;
    const cluster::ShardReports& reports;
    const cluster::NodeReports& nodes;
    cluster::DirectoryAccess& directory;
    cluster::MergeController& merge_controller;
    cluster::ManualPlacement& orders;
    cluster::Controller& controller;
    cluster::ShardRecovery& recovery;
    cluster::RingController& rings;
    cluster::SharedStorageService& shared_storage;
  };

  explicit RequestContext(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] const Parts& parts() const { return parts_; }
  // Expires with this object.
  [[nodiscard]] std::weak_ptr<bool> alive() const { return alive_; }
  // Reads the directory and calls a handler that does not change it.
  void query(const Handler& handler, const std::string& body, OnReply on_reply);
  // Waits for the earlier attempts, reads the directory and calls the handler. Repeats this while
  // the handler fails with stale_epoch. Error: busy, if the queue is full or the time limit passes.
  void attempt(const Handler& handler, const std::string& body, OnReply on_reply);
  // Fails the queued requests.
  void stop();
  // Commits the change, wakes the controller and replies with `answer`.
  void write(const cluster::DirectoryChange& change, const cluster::ReadDirectory& now,
             std::string answer, OnReply on_reply);
  // Adapts the record to the cluster version. Error: unsupported, if it needs a newer version.
  [[nodiscard]] base::Status adapt_to_version(model::KeyspaceRecord& keyspace, bool is_new) const;
  [[nodiscard]] base::Status check_multi_leader_version() const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

 private:
  struct Request {
    Handler handler;
    std::string body;
    OnReply on_reply;
    base::Instant deadline;  // the handler is not called after it
  };

  void enqueue(Request request);
  void start_next();
  void run_handler(Request request, cluster::ReadDirectory now);

  Parts parts_;
  // By deadline, so that a request that is repeated goes before those that arrived after it.
  std::multimap<base::Instant, Request> queue_;
  bool is_attempting_ = false;  // a request has left the queue, and its handler has not returned
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
