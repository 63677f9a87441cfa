// A duty is the work of the standby agent in one role, for the length of one run.
//
// Threads: one reactor. Ownership: the run outlives its duties. A run is never destroyed from
// within a call of a duty, and its destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/progress_store.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/roles/transitions.h"
#include "cluster/standby/shards/fence_round.h"
#include "codec/txn/mvcc.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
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

// What the duties of a run share.
struct Run {
  const Host& host;
  OrderedSwitchover& switchover;
  // Queues a change. `then` may be null, and is not called if the change ends the run. Any error
  // ends the run.
  std::function<void(Decide decide, port::Closure then)> commit;
  // Ends the run in a later turn. The next run starts after a pause.
  std::function<void(const base::Error&)> fail;
  ProgressStore store{host.executor, host.router};
  RoleRecord record = {};  // as the agent has last read or written it
  // On a demoting or fenced cluster: its latest change, once all fences are closed and drained.
  std::optional<codec::Timestamp> final_change = {};

  // Starts a fence round whose failure ends the run. `then` may destroy the round.
  [[nodiscard]] std::unique_ptr<FenceRound> fence(
      FenceOrder order, std::move_only_function<void(const FenceOutcome&)> then) {
    return std::make_unique<FenceRound>(
        host.executor, host.router, store, std::move(order),
        [this, then = std::move(then)](const base::Result<FenceOutcome>& outcome) mutable {
          if (outcome.has_value()) {
            then(*outcome);
          } else {
            fail(outcome.error());
          }
        });
  }
};

class Duty {
 public:
  Duty() = default;
  Duty(const Duty&) = delete;
  Duty& operator=(const Duty&) = delete;
  virtual ~Duty() = default;

  // The directory or the membership may have changed.
  virtual void on_cluster_changed() {}
  // Adds what is not stored in the directory.
  virtual void describe(Status& status) const = 0;
};

// Keeps the first error.
inline void note_error(const std::string& text, Status& status) {
  if (status.error.empty()) {
    status.error = text;
  }
}

// Each starts at once. `directory` is the one that Run::record was read from.
[[nodiscard]] std::unique_ptr<Duty> make_primary_role_duty(Run& run,
                                                           const model::Directory& directory);
[[nodiscard]] std::unique_ptr<Duty> make_standby_duty(Run& run);
[[nodiscard]] std::unique_ptr<Duty> make_demoting_duty(Run& run, const model::Directory& directory);
[[nodiscard]] std::unique_ptr<Duty> make_fenced_duty(Run& run, const model::Directory& directory);

}  // namespace ostraka::standby
