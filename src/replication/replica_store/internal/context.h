// The interface through which the parts of a store reach each other.
#pragma once

#include "model/ids.h"
#include "replication/replica_store/store.h"

#include <memory>
#include <vector>

namespace ostraka::store {

class Checkpointer;
class EngineReplacement;
class Rollback;

class Context {
 public:
  Context() = default;
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;
  virtual ~Context() = default;
  [[nodiscard]] virtual Environment& environment() = 0;
  [[nodiscard]] virtual const Options& options() const = 0;
  // Callbacks that do not come from environment().executor must call this before they use replicas.
  // See ShardReactors::stop().
  virtual void stop_reactors() = 0;
  // Null when the shard is not open here.
  [[nodiscard]] virtual replica::Replica* find(model::ShardId shard) = 0;
  [[nodiscard]] virtual std::vector<model::ShardId> shards() const = 0;
  // Keyspace shards do not take part in replication yet (Store::set_suspended).
  [[nodiscard]] virtual bool is_suspended() const = 0;
  // Stored data is damaged. is_damaged() stays true until all of it is replaced.
  virtual void on_damage(const base::Error& damage) = 0;
  [[nodiscard]] virtual bool is_damaged() const = 0;
  // The replica failed a consistency check and is not rebuilt yet.
  [[nodiscard]] virtual bool is_diverged(model::ShardId shard) const = 0;
  // Log entries are damaged. A checkpoint makes them unnecessary.
  virtual void on_log_damage(const base::Error& damage) = 0;
  [[nodiscard]] virtual EngineReplacement& engine_replacement() = 0;
  [[nodiscard]] virtual bool is_erasing_replicas() const = 0;
  // No installation or deletion is half done.
  [[nodiscard]] virtual bool is_engine_settled() const = 0;
  // The shard's state in the engine was replaced by the state at `index`, without the protocol's
  // knowledge. Checkpointer::reload() must follow.
  virtual void on_replaced(model::ShardId shard, model::LogIndex index) = 0;
  // The engine holds the state at `index` durably (an ingest needs no flush).
  virtual void on_installed(model::ShardId shard, model::LogIndex index) = 0;
  // As StoreListener::on_install_waits().
  virtual void on_install_waits(model::ShardId shard, const base::Error& reason) = 0;
  // As StoreListener::on_snapshots_fail().
  virtual void on_snapshots_fail(model::ShardId shard, model::NodeId to,
                                 const base::Error& reason) = 0;
  // Stops the replica and removes it from the store. Null if the shard is not open here.
  [[nodiscard]] virtual std::unique_ptr<replica::Replica> close(model::ShardId shard) = 0;
  // As Store::delete_keyspace_shard().
  virtual void delete_keyspace_shard(model::ShardId shard) = 0;
  [[nodiscard]] virtual Checkpointer& checkpoints() = 0;
  [[nodiscard]] virtual Rollback& rollback() = 0;
  // Whether the engine holds the local replica of a merge's right shard, as of its freeze.
  [[nodiscard]] virtual bool has_frozen(model::ShardId right, model::LogIndex frozen_at) = 0;
  // Apply is blocked on a missing state, of this shard or another, and a snapshot was requested.
  [[nodiscard]] virtual bool wants_snapshot(model::ShardId shard) const = 0;
  [[nodiscard]] virtual bool is_receiving(model::ShardId shard) const = 0;  // a snapshot
  // A shard was split, and its child is not open yet.
  [[nodiscard]] virtual bool awaits_child() const = 0;
  // True while installing a snapshot of the shard or of a shard that absorbed it, or a new engine.
  [[nodiscard]] virtual bool is_installing(model::ShardId shard) const = 0;
};

}  // namespace ostraka::store
