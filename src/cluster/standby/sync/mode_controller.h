// On the leader of a primary's meta shard: moves one epoch of the mode from `starting` to `on` and
// from `stopping` to its end, and advances the state of the lock.
//
// The mode becomes `on` when, in this order, every member has acknowledged it and the standby has
// confirmed all earlier writes. Only then is the lock armed. The lock is closed again before the
// mode ends, so it is never armed while a node may acknowledge a write that the standby lacks.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/sync/catch_up.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/task/task.h"

#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

class ModeController {
 public:
  ModeController(const SyncHost& host, cluster::DirectoryAccess& directory, const Pairing& pairing);

  // `pairing` was just read at the leader. One step at a time, and none after a cancelled step.
  port::Task<base::Status> step(Pairing pairing);
  // Sets `awaited` and `is_failover_automatic`, as of the last step.
  void describe(SyncStatus& status) const;

 private:
  [[nodiscard]] bool has_phase(LockPhase phase) const {
    return state_ == LockState::of(pairing_, phase);
  }
  // False if another write to the lock came first.
  port::Task<base::Result<bool>> advance_lock();
  // The names of the members that have not acknowledged the mode.
  port::Task<base::Result<std::vector<std::string>>> find_awaited_members();
  port::Task<base::Status> change(void (*edit)(Pairing&));

  const SyncHost& host_;
  cluster::DirectoryAccess& directory_;
  std::optional<LockStore> lock_;
  Pairing pairing_;
  std::optional<LockState> state_;
  std::vector<std::string> awaited_;
  CatchUp catch_up_{host_.cluster, directory_};
};

}  // namespace ostraka::standby
