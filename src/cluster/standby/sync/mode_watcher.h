// Keeps one node in line with synchronous mode. It sets the gate's policy, renews the node's lease
// of the failover lock, and acknowledges a mode that is `starting`.
//
// Invariant: a node that has acknowledged the mode, or has joined since it began, holds writes and
// requires the lock until it has read at the leader that the mode has ended or changed.
//
// Failures:
// - The node restarts: the mode file, which precedes the acknowledgement, restores the policy.
// - The meta shard has no quorum, or the node is cut off: each renewal begins with a read at the
//   leader, so the lease expires. A minority therefore cannot prevent a failover.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/lock_lease.h"
#include "cluster/standby/sync/gate.h"
#include "cluster/standby/sync/mode_file.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/sync_host.h"
#include "model/directory.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

class ModeWatcher {
 public:
  ModeWatcher(const SyncHost& host, Gate& gate);

  // The router has a new map.
  void on_directory();
  // A record that another part of this node has read.
  void on_record(const ModeRecord& record);

  // According to this node's copy of the directory.
  [[nodiscard]] const ModeRecord& local() const { return local_; }
  [[nodiscard]] bool holds_lock() const { return lease_ != nullptr && lease_->is_held(); }
  [[nodiscard]] const std::string& problem() const {
    return file_problem_.text().empty() ? lock_problem_.text() : file_problem_.text();
  }

 private:
  [[nodiscard]] bool shows_no_mode() const;
  [[nodiscard]] bool is_local_current() const;
  [[nodiscard]] StoredMode mode_to_store() const;
  void update_policy();
  void wake();
  port::Task<> run();
  // Returns when the next round is due.
  port::Task<base::Instant> run_round();
  void adopt(const ModeRecord& record);
  void store_mode();
  // False if the node needs the lock and could not renew it.
  port::Task<bool> renew_lease();
  void acknowledge();

  const SyncHost& host_;
  Gate& gate_;
  ModeFile file_;
  const StoredMode stored_at_start_;
  model::StandbyRecord local_encoded_;
  ModeRecord local_;
  std::optional<ModeRecord> known_;  // none until the node can rely on a record
  // The mode has just started, and this node has neither held the lock nor acknowledged the mode.
  // It serves without the lock, so that starting the mode causes no outage.
  bool is_first_acquisition_ = false;
  std::unique_ptr<LockLease> lease_;
  bool is_woken_ = false;  // since the last round began
  Problem lock_problem_;
  Problem file_problem_;
  port::Condition woken_;
  port::TaskGroup storing_{host_.cluster.executor};  // at most one write of the file
  port::TaskGroup tasks_{host_.cluster.executor};
};

}  // namespace ostraka::standby
