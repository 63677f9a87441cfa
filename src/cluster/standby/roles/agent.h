// The standby agent: on the leader of the meta shard, does the work of the cluster's role, and
// commits every change of the role.
//
// It works in runs. A run rewrites the progress record, which stops all earlier runs, reads the
// directory, and starts the duties of the role (duty.h). A duty keeps nothing that the next run
// needs. A run ends when the role changes, when the node stops leading, and at any failure.
//
// A cluster that is not paired has no run, except while a change is queued.
// Threads: one reactor. stop() answers the queued changes; destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/roles/duty.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/transitions.h"
#include "port/executor.h"

#include <deque>
#include <memory>
#include <string>
#include <vector>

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

  // Applies `decide` to the latest state and commits the result, which it passes to `done`. Changes
  // are made one at a time, and `decide` is called again if the directory changes meanwhile.
  // Errors: those of `decide`; unsupported (the cluster version); not_leader; busy; those of a
  // write.
  void change(Decide decide, Callback<RoleRecord> done);

  // From this node's copy of the directory, which is current on the leader.
  [[nodiscard]] RoleRecord record() const;
  // Null unless a run has started its duties.
  [[nodiscard]] const Run* run() const { return duties_.empty() ? nullptr : run_.get(); }
  // Whether a run is due, but has not started its duties yet.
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

  void proceed();
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] bool is_run_outdated() const;
  void start_run();
  void start_duties(const cluster::ReadDirectory& now);
  void fail_run(const base::Error& error);
  void end_run();
  void refuse_changes(base::Instant up_to, const base::Error& error);
  // Reads the directory for the current run. A failure ends the run.
  void read_directory(void (Agent::*then)(const cluster::ReadDirectory&));
  void decide_first(const cluster::ReadDirectory& now);
  void on_written(const base::Status& status, const RoleRecord& record, bool restarts);
  void finish_first(base::Result<RoleRecord> result);
  void finish_first_and_run(RoleRecord record);
  void wake() { timer_->arm(host_.executor.now()); }

  const Host& host_;
  OrderedSwitchover switchover_;
  std::deque<Change> changes_;
  std::shared_ptr<Run> run_;
  std::vector<std::unique_ptr<Duty>> duties_;  // destroyed before the run
  bool is_changing_ = false;                   // the first change is in flight
  bool must_end_run_ = false;
  bool is_stopped_ = false;
  base::Instant next_run_at_;
  std::string error_;  // why the previous run failed, until another has lasted
  base::Instant error_until_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::standby
