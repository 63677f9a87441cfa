// Copies of pieces that leave this node: closed, then deleted, durably.
//
// The order is what makes a crash harmless. First the engine forgets the state, durably; then the
// log. In between the log stands alone: one that is whole begins the copy anew, and one that starts
// behind its state is known by that (Store::stored_keyspace_shards() names both, and they are
// deleted again). The other way round a copy would come back that had forgotten its votes.
//
// Threads: one reactor. Ownership: the store owns it; environment and checkpointer outlive it.
#pragma once

#include "kv/state_machine.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replica/replica.h"
#include "store/internal/context.h"

#include <map>
#include <memory>

namespace ostraka::store {

class Deletions {
 public:
  explicit Deletions(Context& context);
  ~Deletions();
  Deletions(const Deletions&) = delete;
  Deletions& operator=(const Deletions&) = delete;

  // Also of a shard that is not open but on the disk.
  // `leaves_tombstone`: as of kv::StateMachine::erase().
  void begin(model::ShardId shard, bool leaves_tombstone = false);
  [[nodiscard]] bool is_deleting(model::ShardId shard) const { return running_.contains(shard); }
  [[nodiscard]] bool any() const { return !running_.empty(); }

 private:
  // Told when the log is empty, in place of the replica that is gone.
  struct Running final : port::DurableListener {
    Running(Deletions& owner_given, model::ShardId shard_given)
        : owner(owner_given), shard(shard_given) {}
    void on_durable(std::uint64_t cookie) override;
    void on_space(bool /*full*/) override {}

    Deletions& owner;
    model::ShardId shard;
    std::unique_ptr<replica::Replica> closed;
    bool leaves_tombstone = false;
    bool erasing = false;  // a flush is under way that makes it durable
  };

  void work();
  void erase_state(Running& running);
  // Loads it, as all shards here have applied it.
  [[nodiscard]] bool is_known(kv::StateMachine& state);
  void on_erased(model::ShardId shard, const base::Status& flushed);
  void end(model::ShardId shard);

  Context& context_;
  std::map<model::ShardId, std::unique_ptr<Running>> running_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::store
