// Takes a diverged replica out of service, saves its data, and has it rebuilt: docs/design/0028.
//
// The order matters. The replica stops applying and serving; a marker file makes that survive a
// restart; its state is exported into the quarantine folder; only then may a snapshot from the
// leader replace it. The replica keeps its log and keeps voting: the log is not in doubt.
// Threads: one reactor; file work in Executor::run_blocking.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "replication/replica_store/integrity_status.h"
#include "replication/replica_store/internal/context.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::store {

class Quarantine {
 public:
  explicit Quarantine(Context& context);

  // Finds the rebuilds that a restart interrupted. Blocks; before any shard is opened.
  [[nodiscard]] base::Status start();
  void stop() { timer_.reset(); }

  // As Store::quarantine().
  [[nodiscard]] base::Status begin(model::ShardId shard, model::LogIndex checked_at,
                                   const std::string& reason);
  void on_opened(model::ShardId shard);
  void on_closed(model::ShardId shard);
  // A snapshot at `index` has replaced the shard's state in the engine. The caller reloads the
  // state machine in the same turn.
  void on_replaced(model::ShardId shard, model::LogIndex index);

  [[nodiscard]] bool is_diverged(model::ShardId shard) const;
  // Diverged, and its data is safe in the quarantine folder: a snapshot may replace it.
  [[nodiscard]] bool awaits_snapshot(model::ShardId shard) const;
  [[nodiscard]] QuarantineStatus status() const;

 private:
  struct Export;
  struct Case {
    std::string folder;
    std::string reason;
    bool saving = false;
    bool saved = false;
    bool over = false;  // the replica was rebuilt or closed; only the marker is left
    std::optional<base::Error> failure = {};  // of the last attempt to save
  };

  [[nodiscard]] base::Status resume(const std::string& name);
  void tick();
  void advance(model::ShardId shard, Case& open);
  void save(model::ShardId shard, Case& open);
  void on_saved(model::ShardId shard, const base::Status& status);
  void end(model::ShardId shard);
  void remove_marker(const std::string& folder);
  void count_folders();
  void tick_after(base::Duration delay);

  Context& context_;
  std::map<model::ShardId, Case> cases_;
  // The index at which a snapshot last replaced each open shard. Earlier checks concern other data.
  std::map<model::ShardId, model::LogIndex> replaced_at_;
  std::uint64_t folders_ = 0;
  std::uint64_t rebuilt_ = 0;
  bool counting_ = false;
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
