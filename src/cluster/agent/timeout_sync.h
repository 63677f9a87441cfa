// Applies the cluster's timeouts to the local replicas, and keeps them in the file `timeouts` for
// the next start. Design: docs/design/0045. Format: docs/formats/data_directory.md.
//
// Invariant: the lease in the file is at least as long as every promise of this node that has not
// expired, so a restarted node waits long enough before it votes. A longer lease is therefore
// stored before it is used, and a shorter lease only when the old promises have expired.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/log.h"
#include "model/timeouts.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <memory>

namespace ostraka::cluster {

class TimeoutSync {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::FileSystem& files;
    Log& log;
  };

  // Reads the file, which blocks. Requires that no shard is open yet.
  explicit TimeoutSync(const Parts& parts);

  // `wanted` must come from a linearizable read of the directory: after a restart, the local
  // replica may show older settings, with which this node could not take part in an election.
  void follow(const model::Timeouts& wanted);
  void stop();
  [[nodiscard]] const model::Timeouts& in_force() const { return in_force_; }

 private:
  void proceed();
  port::Task<> write(model::Timeouts timeouts);

  Parts parts_;
  model::Timeouts wanted_;
  model::Timeouts in_force_;
  model::Timeouts stored_;
  bool is_stored_ = true;  // otherwise the file may hold anything with at least stored_'s lease
  bool is_writing_ = false;
  base::Instant old_promises_end_;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
