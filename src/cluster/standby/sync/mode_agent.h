// Runs the duty (mode_duty.h) that the cluster's role and mode call for, while this node leads the
// meta shard. It is idle while the mode is off.
//
// Threads: one reactor. Everything passed in outlives it. Destruction runs no callbacks.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/mode_duty.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"
#include "routing/router/cluster_router.h"

#include <functional>
#include <memory>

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
  void begin_step();
  void on_record(const ModeRecord& record);
  void end_step(const base::Status& status);

  const Parts parts_;
  port::Executor& executor_;
  router::CallbackClient client_;
  std::unique_ptr<ModeDuty> duty_;
  ModeRecord record_;  // of the duty
  bool is_in_step_ = false;
  Problem problem_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::standby
