// While this node leads the meta shard, repeats the steps of a primary (mode_controller.h) or of a
// standby (failover.h). It is idle while the mode is off.
//
// Such a handler serves one role and one epoch of the mode. It keeps nothing that a successor
// needs, and all its writes are compare-and-set, so a deposed leader does no harm.
//
// Threads: one reactor. Everything passed in outlives it. Destruction runs no callbacks.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/standby/sync/failover.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/mode_controller.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/router/cluster_router.h"

#include <functional>
#include <optional>

namespace ostraka::standby {

class ModeAgent {
 public:
  struct Parts {
    const SyncHost& host;
    router::ClusterRouter& router;
    cluster::DirectoryAccess& directory;
    const ModeRecord& local;  // this node's copy
    std::function<bool()> leads_meta_shard;
    std::function<void(PairId)> promote;
  };

  explicit ModeAgent(Parts parts);

  void on_cluster_changed();
  // Sets `awaited`, `is_failover_automatic` and `error`.
  void describe(SyncStatus& status) const;

 private:
  port::Task<> run();
  port::Task<base::Status> step();
  port::Task<base::Status> step_of_role();
  void end_handler();

  const Parts parts_;
  port::Executor& executor_;
  std::optional<ModeController> controller_;
  std::optional<Failover> failover_;
  ModeRecord record_;  // of the handler
  Problem problem_;
  port::Condition changed_;
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::standby
