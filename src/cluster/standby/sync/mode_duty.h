// The work for synchronous mode that the leader of the meta shard does, in repeated steps.
//
// A duty serves one role and one epoch of the mode. It keeps nothing that a successor needs, and
// all its writes are compare-and-set, so a deposed leader does no harm.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/sync_host.h"
#include "routing/router/cluster_router.h"

#include <functional>
#include <memory>

namespace ostraka::standby {

class ModeDuty {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  ModeDuty() = default;
  ModeDuty(const ModeDuty&) = delete;
  ModeDuty& operator=(const ModeDuty&) = delete;
  virtual ~ModeDuty() = default;

  // `pairing` was just read at the leader. One step at a time. `done` must not destroy the duty.
  virtual void step(const Pairing& pairing, OnDone done) = 0;
  // Sets `awaited` and `is_failover_automatic`, as of the last step.
  virtual void describe(SyncStatus& status) const = 0;
};

template <typename Value>
[[nodiscard]] base::Status without_value(const base::Result<Value>& result) {
  return result.has_value() ? base::Status() : std::unexpected(result.error());
}

// On a primary: moves the mode from `starting` to `on` and from `stopping` to its end, and advances
// the state of the lock.
[[nodiscard]] std::unique_ptr<ModeDuty> make_primary_duty(const SyncHost& host,
                                                          cluster::DirectoryAccess& directory,
                                                          const Pairing& pairing);
// On a standby whose pairing has a lock: takes the lock when the primary has lost it, and calls
// `promote`, which must outlive the duty.
[[nodiscard]] std::unique_ptr<ModeDuty> make_failover_duty(
    const SyncHost& host, router::ClusterRouter& router, const Pairing& pairing,
    const std::function<void(PairId)>& promote);

// Changes the pairing of a primary by compare-and-set. Nothing is called once `alive` has expired.
// Errors: invalid_argument (the cluster is not a primary with a standby); those of
// DirectoryAccess.
void edit_primary_pairing(cluster::DirectoryAccess& directory, std::weak_ptr<bool> alive,
                          std::function<void(Pairing&)> edit, ModeDuty::OnDone done);
[[nodiscard]] base::Status check_is_paired_primary(model::ClusterRole role, const Pairing& pairing);

}  // namespace ostraka::standby
