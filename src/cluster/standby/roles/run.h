// One run of the standby agent (agent.h): the tasks that do the work of the cluster's role, and
// what they share.
//
// The end of a run cancels its tasks. A step that ends the run therefore does not return, and the
// next run continues from the stored state.
//
// Threads: one reactor. A run is never destroyed from within one of its tasks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/link/link.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/progress_store.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/peer_call.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/roles/transitions.h"
#include "cluster/standby/shards/fence_round.h"
#include "codec/txn/mvcc.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

// The switchover that an operator has ordered on this node. It outlives runs, but is not stored: a
// leader that finds an attempt without it cancels the attempt.
struct OrderedSwitchover {
  std::uint64_t attempt = 0;
  base::Instant deadline = {};
  base::Instant paused_at = {};  // the primary accepted writes at least until then
  std::string failure = {};      // why it is cancelled
};

struct Run {
  // Ends the run with an error, and does not return.
  port::Task<> fail(base::Error error) const;
  // A fence round. Any error ends the run.
  port::Task<FenceOutcome> fence(FenceOrder order);
  // Sets `link` and `follower`.
  void make_follower();
  // Adds what is not stored in the directory.
  void describe(Status& status) const;

  const Host& host;
  OrderedSwitchover& switchover;
  // As Agent::change(). Any error ends the run, and so does Draft::restarts.
  std::function<port::Task<>(Decide decide)> commit;
  // Ends the run in a later turn. The next run starts after a pause.
  std::function<void(const base::Error&)> on_failure;
  ProgressStore store{host.executor, host.router};
  RoleRecord record = {};        // as the agent has last read or written it
  port::Condition changed = {};  // `record`, the directory or the membership may have changed
  // On a demoting or fenced cluster: its latest change, once all fences are closed and drained.
  std::optional<codec::Timestamp> final_change = {};

  // The tasks keep these here, because describe() reports on them.
  std::list<std::string> blockers = {};  // what each request to all shards is waiting for
  std::unique_ptr<link::Link> link = {};
  std::optional<Follower> follower = {};
  std::optional<PeerCall> peer = {};                // on a primary, and during a switchover
  std::optional<PeerCall> old_primary = {};         // after a promotion
  std::optional<ControlReply> standby_report = {};  // the latest reply to `hello`
  bool is_standby_stalled = false;

  port::TaskGroup tasks{host.executor};
};

// Keeps the first error.
inline void note_error(const std::string& text, Status& status) {
  if (status.error.empty()) {
    status.error = text;
  }
}

}  // namespace ostraka::standby
