// Deletes the replicas of keyspace shards that leave this node: closes them, then erases them
// durably.
//
// The order makes a crash harmless: first the state is durably erased from the engine, then the
// log. After a crash in between, only the log exists. A complete log rebuilds the replica, and a
// log that starts after the missing state is recognised by that gap.
// Store::stored_keyspace_shards() lists both cases, and they are deleted again. In the opposite
// order, a replica could return without its votes.
//
// Threads: one reactor. Ownership: owned by the store; environment and checkpointer outlive it.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/internal/context.h"
#include "storage/kv/state_machine.h"

#include <map>
#include <memory>

namespace ostraka::store {

class Deletions {
 public:
  explicit Deletions(Context& context);
  ~Deletions();
  Deletions(const Deletions&) = delete;
  Deletions& operator=(const Deletions&) = delete;

  // Also accepts a shard that is on disk but not open. `leaves_tombstone` is as in
  // kv::StateMachine::erase().
  void begin(model::ShardId shard, bool leaves_tombstone = false);
  [[nodiscard]] bool is_deleting(model::ShardId shard) const { return running_.contains(shard); }
  [[nodiscard]] bool any() const { return !running_.empty(); }

 private:
  // Takes the closed replica's place as the log's listener, to learn when the log is empty.
  struct Running final : port::DurableListener {
    Running(Deletions& owner_given, model::ShardId shard_given)
        : owner(owner_given), shard(shard_given) {}
    void on_durable(std::uint64_t cookie) override;
    void on_space(bool /*full*/) override {}

    Deletions& owner;
    model::ShardId shard;
    std::unique_ptr<replica::Replica> closed;
    bool leaves_tombstone = false;
    bool erasing = false;  // the flush that makes the erase durable is running
  };

  void work();
  void erase_state(Running& running);
  // Loads `state`, consistent with what all local shards have applied.
  [[nodiscard]] bool is_known(kv::StateMachine& state);
  void on_erased(model::ShardId shard, const base::Status& flushed);
  void end(model::ShardId shard);

  Context& context_;
  std::map<model::ShardId, std::unique_ptr<Running>> running_;
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
