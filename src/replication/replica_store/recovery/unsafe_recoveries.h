// Unsafe recovery on a running node: a replica whose group has permanently lost its quorum
// continues alone, under a new shard id.
//
// Its whole log is treated as committed, which includes everything that this replica acknowledged.
// The log tail and the id change are one engine write, so a crash leaves either the old replica or
// the new shard, never the old shard with uncommitted entries applied. The new shard opens once it
// is durable, and the old log is then deleted. The old group cannot reach it, because the ids
// differ. Errors of the engine and the object store are retried; a replica that cannot be read
// stays closed.
//
// If the log merges a neighbour (docs/design/0009), the neighbour's local replica must be at its
// freeze. Its log is applied first, and a frozen replica waits for its left neighbour.
//
// Threads: one reactor. Ownership: owned by the store; environment and checkpointer outlive it.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/recovery/log_tail_replay.h"
#include "replication/replica_store/recovery/table_wait.h"

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class UnsafeRecoveries {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  using OnExamined = std::move_only_function<void(base::Result<ReplicaProgress>)>;
  // The initial state of `child` is durable in the engine.
  using OnChildCreated = std::move_only_function<void(model::ShardId shard, model::ShardId child)>;
  // The engine holds nothing of `shard` any more, so its log can be deleted.
  using OnFinished = std::move_only_function<void(model::ShardId shard)>;

  UnsafeRecoveries(Context& context, OnChildCreated on_child_created, OnFinished on_finished);
  ~UnsafeRecoveries();
  UnsafeRecoveries(const UnsafeRecoveries&) = delete;
  UnsafeRecoveries& operator=(const UnsafeRecoveries&) = delete;

  void examine(model::ShardId shard, OnExamined on_examined);
  // Errors: not_found, busy (nothing has changed).
  void begin(model::ShardId shard, model::ShardId successor, const model::Member& alone,
             OnDone on_done, std::vector<port::LogEntry> tail);
  [[nodiscard]] bool is_running(model::ShardId shard) const { return running_.contains(shard); }
  void add_waits(std::map<model::ShardId, TableWait*>& waits);

 private:
  struct Running final : port::DurableListener {
    Running(const Environment& environment, port::Timer& wake) : tables(environment, wake) {}
    void on_durable(std::uint64_t /*cookie*/) override {}
    void on_space(bool /*full*/) override {}

    TableWait tables;
    model::ShardId shard;
    model::ShardId successor;  // none: the log is applied only for a neighbour's merge
    std::shared_ptr<const model::Configuration> alone;
    std::unique_ptr<replica::Replica> closed;
    model::LogIndex stored;  // the engine's state when the recovery began
    model::LogIndex next;    // the next entry to read
    model::LogIndex last;
    std::vector<port::LogEntry> rest;  // the log after the engine's state
    std::vector<port::LogEntry> tail;  // from another replica; it follows `last`
    bool is_read = false;              // `rest` is complete
    bool is_applied = false;           // `rest` is in the engine, under the old id
    bool flushing = false;             // the new id is in the engine, and is being made durable
    std::vector<model::ShardId> new_shards;  // the successor, and children of splits in `rest`
    std::vector<model::ShardId> written_children;  // by all attempts, with shared storage
    OnDone on_done = [](const base::Status&) {};
  };

  void work();
  void arm(base::Duration pause);
  void read(Running& running);
  void on_read(model::ShardId shard, base::Result<std::vector<port::LogEntry>> found);
  [[nodiscard]] Running* take(replica::Replica& replica, model::ShardId shard);
  [[nodiscard]] kv::StateMachine state_of(model::ShardId shard);
  [[nodiscard]] LogTailReplay::NeighbourState neighbour_state(model::ShardId right,
                                                              model::LogIndex frozen_at);
  [[nodiscard]] bool awaits_left(const kv::StateMachine& state);
  [[nodiscard]] base::Status apply_and_recover(Running& running);
  void hand_over(Running& running);
  void finish_or_retry(Running& running, const base::Error& error);
  void on_flushed(model::ShardId shard, const base::Status& flushed);

  Context& context_;
  OnChildCreated on_child_created_;
  OnFinished on_finished_;
  std::map<model::ShardId, std::unique_ptr<Running>> running_;
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
