// The operator's order to change the mode of a primary.
//
// Starting the mode makes writes depend on the standby, and a lock makes reads depend on a third
// cluster. The order is therefore refused unless both answer now.
//
// Threads: one reactor. `done` runs in a later turn, and must destroy the change. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/sync/catch_up.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"

#include <functional>
#include <memory>
#include <optional>

namespace ostraka::standby {

// Fills in the default TTL. Errors: invalid_argument.
[[nodiscard]] base::Result<ModeOrder> checked_order(ModeOrder order);

class ModeChange {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  // `order` comes from checked_order(). `is_armed` says whether the standby may take over.
  ModeChange(const SyncHost& host, cluster::DirectoryAccess& directory, ModeOrder order,
             std::function<bool()> is_armed, OnDone done);

 private:
  void begin_step();
  void on_record(const ModeRecord& record);
  void probe_lock(const Pairing& pairing);
  void commit();
  [[nodiscard]] bool is_in_effect(const Pairing& pairing) const;
  // `obstacle` is the outcome if the time runs out.
  void repeat(base::Status obstacle);
  void finish(base::Status status);

  const SyncHost& host_;
  cluster::DirectoryAccess& directory_;
  router::CallbackClient client_;
  const ModeOrder order_;
  const std::function<bool()> is_armed_;
  OnDone done_;
  std::optional<LockStore> lock_;
  std::size_t failed_probes_ = 0;
  bool has_reached_lock_ = false;
  std::unique_ptr<CatchUp> catch_up_;
  bool is_committed_ = false;
  base::Status outcome_at_deadline_;
  std::unique_ptr<port::Timer> step_timer_;
  std::unique_ptr<port::Timer> deadline_timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::standby
