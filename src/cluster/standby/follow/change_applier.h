// Takes pulled changes from the queue: applies whole timestamps in one transaction, or stages a
// timestamp that needs steps. It adapts the size of its transactions to the time that they take.
//
// Threads: one reactor. It must outlive its tasks.
#pragma once

#include "base/time.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/follow/puller.h"
#include "cluster/standby/follow/staging.h"
#include "port/task/task.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

class ChangeApplier {
 public:
  explicit ChangeApplier(const FollowerDependencies& dependencies)
      : dependencies_(dependencies),
        applied_before_(std::max(dependencies.store.progress().applied,
                                 dependencies.store.progress().staged.timestamp)) {}

  // Null while nothing is pulled.
  [[nodiscard]] Puller* puller() const { return puller_.get(); }
  // Forgets the queue and a partly staged timestamp. No task may be running.
  void set_puller(std::unique_ptr<Puller> puller);
  [[nodiscard]] bool is_staging() const { return stager_.has_value(); }

  // Whether run() has something to write. It also notes the lag of an idle standby.
  [[nodiscard]] bool has_work();
  // Makes one write. Requires has_work().
  port::Task<base::Status> run();
  void on_task_failed(const base::Error& error);

  // All writes that the primary acknowledged before this time are applied.
  [[nodiscard]] std::optional<base::Instant> complete_at() const { return complete_at_; }
  [[nodiscard]] std::uint64_t applied_changes() const { return applied_changes_; }
  // No change in the copy of this keyspace of the primary is later. Its part must be visible.
  [[nodiscard]] codec::Timestamp last_change_of(model::KeyspaceId source) const;

 private:
  [[nodiscard]] QueueHead head() const;
  // One command, except with a planted bug.
  [[nodiscard]] base::Result<std::vector<std::string>> commands_of(const QueueHead& head);
  port::Task<base::Status> apply(QueueHead head);
  port::Task<base::Status> stage();
  void consume(codec::Timestamp timestamp);

  const FollowerDependencies& dependencies_;
  const codec::Timestamp applied_before_;  // by earlier runs, at most
  std::map<model::KeyspaceId, codec::Timestamp> last_changes_;
  std::unique_ptr<Puller> puller_;
  std::optional<Stager> stager_;
  std::size_t changes_max_ = 0;          // of a transaction; raised to the minimum when it is used
  codec::Timestamp last_attempted_ = 0;  // the first timestamp of the latest transaction
  codec::Timestamp too_large_ = 0;       // a timestamp whose transaction was refused for its size
  std::optional<base::Instant> complete_at_;
  std::uint64_t applied_changes_ = 0;
};

}  // namespace ostraka::standby
