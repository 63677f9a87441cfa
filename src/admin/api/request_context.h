// What the handlers of administrative requests share: the parts of the control plane, and access to
// the directory with retries.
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
#include "store/store.h"

#include <functional>
#include <memory>
#include <string>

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
    const cluster::ShardReports& reports;
    const cluster::NodeReports& nodes;
    cluster::DirectoryAccess& directory;
    cluster::MergeController& merge_controller;
    cluster::ManualPlacement& orders;
    cluster::Controller& controller;
    cluster::ShardRecovery& recovery;
    cluster::RingController& rings;
  };

  explicit RequestContext(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] const Parts& parts() const { return parts_; }
  // Reads the directory and calls the handler. Repeats both, up to a time limit, while the handler
  // fails with stale_epoch.
  void attempt(const Handler& handler, const std::string& body, OnReply on_reply);
  // Commits the change, wakes the controller and replies with `answer`.
  void write(const cluster::DirectoryChange& change, const cluster::ReadDirectory& now,
             std::string answer, OnReply on_reply);
  // Adapts the record to the cluster version. Error: unsupported, if it needs a newer version.
  [[nodiscard]] base::Status adapt_to_version(model::KeyspaceRecord& keyspace, bool is_new) const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

 private:
  void attempt_until(base::Instant deadline, const Handler& handler, const std::string& body,
                     OnReply on_reply);

  Parts parts_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
