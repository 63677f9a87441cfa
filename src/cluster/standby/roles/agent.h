// The standby agent: on the leader of the meta shard, does the work of the cluster's role, and
// commits every change of the role.
//
// It works in runs. A run rewrites the progress record, which stops all earlier runs, reads the
// directory, and starts the tasks of the role (run.h). They keep nothing that the next run
// needs. A run ends when the role changes, when the node stops leading, and at any failure.
//
// A cluster that is not paired has no run, except while a change is queued.
// Threads: one reactor. stop() answers the queued changes; destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/run.h"
#include "cluster/standby/roles/transitions.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <deque>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

class Agent {
 public:
  explicit Agent(const Host& host);
  ~Agent();
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  // The directory, the membership or the leader may have changed.
  void on_cluster_changed();
  void stop();

  // Applies `decide` to the latest state and commits the result, which it returns. Changes
  // are made one at a time, and `decide` is called again if the directory changes meanwhile.
  // Errors: those of `decide`; unsupported (the cluster version); not_leader; busy; those of a
  // write. Cancellation does not withdraw the change: cancel the caller only after stop().
  port::Task<base::Result<RoleRecord>> change(Decide decide);

  // From this node's copy of the directory, which is current on the leader.
  [[nodiscard]] RoleRecord record() const;
  // Null unless a run has started its tasks.
  [[nodiscard]] const Run* run() const { return has_started_role_ ? run_.get() : nullptr; }
  // Whether a run is due, but has not started its tasks yet.
  [[nodiscard]] bool is_starting() const;
  [[nodiscard]] OrderedSwitchover& switchover() { return switchover_; }
  [[nodiscard]] Status describe() const { return describe(host_.router.map().directory()); }
  [[nodiscard]] Status describe(const model::Directory& directory) const;

 private:
  struct Change {
    Decide decide;
    Callback<RoleRecord> done;
    base::Instant deadline;  // `decide` is not called after it
    bool is_of_run = false;  // it is dropped with its run
  };
  struct Outcome {
    base::Result<RoleRecord> record;
    bool ends_run = false;
  };

  void proceed();
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] bool is_run_outdated() const;
  port::Task<base::Status> start_run();
  port::Task<> commit_for_run(Decide decide);
  void fail_run(const base::Error& error);
  void end_run();
  void refuse_changes(base::Instant up_to, const base::Error& error);
  // No outcome: nothing was written, and the change stays queued.
  port::Task<std::optional<Outcome>> commit_first();
  void finish_first(std::optional<Outcome> outcome);
  void wake() { timer_->arm(host_.executor.now()); }

  const Host& host_;
  OrderedSwitchover switchover_;
  std::deque<Change> changes_;
  std::unique_ptr<Run> run_;
  bool has_started_role_ = false;
  bool must_end_run_ = false;
  bool is_stopped_ = false;
  base::Instant next_run_at_;
  std::string error_;  // why the previous run failed, until another has lasted
  base::Instant error_until_;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup changing_{host_.executor};  // commit_first(), while it is in flight
};

}  // namespace ostraka::standby
