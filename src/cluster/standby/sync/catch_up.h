// Waits until the standby has confirmed every write that completed before the wait began.
//
// It has no deadline, so the caller gives up by destroying it. Threads: one reactor.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

namespace ostraka::standby {

class CatchUp {
 public:
  CatchUp(const LocalCluster& cluster, cluster::DirectoryAccess& directory)
      : cluster_(cluster), directory_(directory) {}

  // Whether the wait has ended. The first call begins it.
  [[nodiscard]] bool poll();

 private:
  port::Task<> wait();

  const LocalCluster& cluster_;
  cluster::DirectoryAccess& directory_;
  bool is_done_ = false;
  port::TaskGroup tasks_{cluster_.executor};
};

}  // namespace ostraka::standby
