// Keeps a node's replicas consistent when its engine goes back to the last checkpoint.
//
// A split or merge involves two shards, and a rollback can undo it while both keep running. Until a
// checkpoint covers it, it must stay replayable: neither shard is deleted, and no snapshot is
// installed on the basis of bounds that the engine may lose. A child whose state was lost keeps its
// log and its votes, and applies nothing until its parent's replay, or else a snapshot, recreates
// the state. See docs/design/0033. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "replication/replica_store/internal/context.h"
#include "storage/kv/state_machine.h"

#include <compare>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace ostraka::store {

// Whether the engine itself, read afresh, has the applied index, bounds and freeze of `state`.
[[nodiscard]] base::Result<bool> engine_holds(Context& context, model::ShardId shard,
                                              const kv::StateMachine& state);

class Rollback {
 public:
  using Delete = std::move_only_function<void(model::ShardId, bool leaves_tombstone)>;

  Rollback(Context& context, Delete delete_now);
  ~Rollback();
  void stop() { timer_.reset(); }

  // `index` is the entry's index in the first shard's log.
  void note_split(model::ShardId parent, model::ShardId child, model::LogIndex index);
  void note_merge(model::ShardId left, model::ShardId right, model::LogIndex index);
  // A failed apply has taken the replica back to its state in the engine.
  void on_apply_undone(model::ShardId shard);
  void on_closed(model::ShardId shard);

  // Makes every replica reload its state and replay its log. Returns false to be called again
  // later.
  [[nodiscard]] bool reload(const std::set<model::ShardId>& pieces);
  // The shard has lost its state, and no replay will recreate it.
  [[nodiscard]] bool wants_snapshot(model::ShardId shard) const;
  // Whether a snapshot of the shard has to wait for a checkpoint or a replay.
  [[nodiscard]] bool blocks_snapshot(model::ShardId shard);

  // Deletes the replica now, or as soon as checkpoints cover its splits and merges.
  void delete_when_safe(model::ShardId shard, bool leaves_tombstone);
  [[nodiscard]] bool defers_deletion(model::ShardId shard) const {
    return deferred_.contains(shard);
  }
  [[nodiscard]] bool defers_any_deletion() const { return !deferred_.empty(); }

 private:
  struct Change {
    model::ShardId shard;
    model::ShardId other;
    model::LogIndex index;
    bool is_split = false;
    friend auto operator<=>(const Change&, const Change&) = default;
  };

  void note_change(const Change& change);
  void drop_durable_changes();
  [[nodiscard]] bool cannot_replay(const Change& change) const;
  [[nodiscard]] bool is_in_change(model::ShardId shard) const;
  [[nodiscard]] bool blocks_deletion(model::ShardId shard) const;
  void check_after(base::Duration delay);
  void look();
  // True when the shard has a state again.
  [[nodiscard]] bool restore(model::ShardId shard, std::optional<base::Instant>& requested_at);
  void finish_deletions();

  Context& context_;
  Delete delete_now_;
  std::set<Change> changes_;  // not yet covered by a checkpoint
  // Children without state, and when their leaders were last asked for a snapshot.
  std::map<model::ShardId, std::optional<base::Instant>> stateless_;
  std::map<model::ShardId, bool> deferred_;  // deletions, with `leaves_tombstone`
  base::Instant next_checkpoint_;            // for those deletions; never() while one is running
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
