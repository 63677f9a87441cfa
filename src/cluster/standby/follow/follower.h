// Keeps a standby's copy of its primary up to date, within one run of the standby agent.
//
// The follower creates, alters and drops local keyspaces, sets the fences of the parts in the
// progress record, copies new parts, and applies changes. It also maintains the members `loading`,
// `retention_ms`, `sync`, `lock` and `peer_addresses` of the local Pairing, and the addresses of
// the link. It repeats what fails, and reports the reason in status().
//
// Invariant: the parts that clients can read show the primary's state at Progress::applied.
//
// Failures:
// - The link or the primary fails: the follower repeats its request, possibly at another node.
// - The meta shard's leader changes: the next run continues from the progress record, which every
//   transaction checks and rewrites.
// - The primary no longer has the changes, the copy has diverged, or a local shard has lost writes:
//   the follower records the reason and stops. It never erases a consistent copy by itself.
//
// Threads: one reactor. The dependencies must outlive it. `on_failed`, and the callers of reach()
// and stop(), continue in a later turn and may destroy the follower. Cancelling reach() or stop()
// does not undo it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/link/link.h"
#include "cluster/log.h"
#include "cluster/standby/follow/follower_status.h"
#include "cluster/standby/progress_store.h"
#include "codec/txn/mvcc.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::standby {

struct FollowerDependencies {
  port::Executor& executor;
  router::ClusterRouter& router;
  cluster::DirectoryAccess& directory;
  ProgressStore& store;  // open, and prepared by Progress::begin_copy() or begin_without_copy()
  link::Link& link;
  cluster::Log& log;
  std::function<model::ClusterVersion()> cluster_version;
  std::function<std::size_t()> member_count;
  // cluster::Controller::choose_initial_members()
  std::function<base::Result<std::vector<std::vector<model::ReplicaNode>>>(
      const model::Directory&, const model::KeyspaceRecord&, std::size_t shards)>
      choose_initial_members;
};

class Follower {
 public:
  // Does nothing until start() or stop().
  explicit Follower(FollowerDependencies dependencies);
  ~Follower();
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  // `on_failed` is called if the progress store fails, after which the run must end.
  void start(std::move_only_function<void(base::Error)> on_failed);
  [[nodiscard]] FollowerStatus status() const;

  // Returns when all parts are visible at `timestamp` or later, according to a list of keyspaces
  // that the primary has read after this call. It has no deadline, and replaces an earlier call.
  // Errors: cursor_too_old or corruption (the follower has stopped).
  port::Task<base::Status> reach(codec::Timestamp timestamp);
  // Ends following, and needs no primary. A completely staged timestamp is applied first. When it
  // has succeeded, the follower writes nothing more, and the progress record has the final position
  // and the mapping of the parts. The fences may be in any closed mode. A pending reach() never
  // returns. It works without start(). To follow again, make a new follower. Errors: those of the
  // progress store, instead of `on_failed`.
  port::Task<base::Status> stop();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::standby
