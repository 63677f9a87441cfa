// A copy whose group lost its majority for good goes on alone, under the name of another shard.
//
// What its log holds counts as agreed on: whatever this copy acknowledged is in it. The rest of the
// log and the change of the name are one write of the engine, so that a crash leaves the copy as it
// was or the new shard, and never a state with entries that nobody agreed on. The new shard opens
// when the engine has it durably; then the old one's log is deleted. The old group cannot talk to
// it: the names differ.
//
// Where the log absorbs a neighbour (docs/design/0009), that one's copy here has to be as it was
// frozen: its log is applied first, and a copy that was frozen waits for its left neighbour.
//
// Threads: one reactor. Ownership: the store owns it; environment and checkpointer outlive it.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replica/replica.h"
#include "store/internal/context.h"
#include "store/recovery/log_tail_replay.h"

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class UnsafeRecoveries {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  using OnExamined = std::move_only_function<void(base::Result<ReplicaProgress>)>;
  // `child` has its first state in the engine, durably.
  using OnChildCreated = std::move_only_function<void(model::ShardId shard, model::ShardId child)>;
  // The engine has nothing of `shard` any more; its log can go.
  using OnFinished = std::move_only_function<void(model::ShardId shard)>;

  UnsafeRecoveries(Context& context, OnChildCreated on_child_created, OnFinished on_finished);
  ~UnsafeRecoveries();
  UnsafeRecoveries(const UnsafeRecoveries&) = delete;
  UnsafeRecoveries& operator=(const UnsafeRecoveries&) = delete;

  void examine(model::ShardId shard, OnExamined on_examined);
  // Errors: not_found, busy (nothing has changed).
  void begin(model::ShardId shard, model::ShardId successor, const model::Member& alone,
             OnDone on_done);
  [[nodiscard]] bool is_running(model::ShardId shard) const { return running_.contains(shard); }

 private:
  struct Running final : port::DurableListener {
    void on_durable(std::uint64_t /*cookie*/) override {}
    void on_space(bool /*full*/) override {}

    model::ShardId shard;
    model::ShardId successor;  // none: only its neighbour needs what its log has
    std::shared_ptr<const model::Configuration> alone;
    std::unique_ptr<replica::Replica> closed;
    model::LogIndex next;  // to be read
    model::LogIndex last;
    std::vector<port::LogEntry> rest;  // of the log, behind what the engine has
    bool is_read = false;              // all of it
    bool is_applied = false;           // and in the engine, under the old name
    bool flushing = false;             // the new name is in the engine, and is being made durable
    std::vector<model::ShardId> new_shards;  // the successor, and what was split off in the rest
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
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::store
