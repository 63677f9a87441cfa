// Replaces a damaged engine with a new engine, built from snapshots of the unreadable shards and
// from the old engine's data of all other shards.
//
// One damaged file usually has keys of several shards, so snapshots are collected on disk until
// every unreadable shard has a snapshot. The replicas keep running meanwhile. Their writes are lost
// with the old engine and replayed from the log.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/directory.h"
#include "model/ids.h"
#include "port/task/callback_guard.h"
#include "protocol/core/message.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/repair/absorber_search.h"
#include "replication/replica_store/snapshot/staged_snapshot.h"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::store {

// Whether the replica can load this snapshot and replay its own log from there.
[[nodiscard]] bool can_replay_from(const replica::Replica& replica,
                                   const protocol::SnapshotMeta& meta);

class EngineReplacement {
 public:
  struct Snapshot {
    protocol::SnapshotMeta meta;
    std::optional<model::ShardBounds> bounds;
    std::shared_ptr<StagedSnapshot> files;
    // Set if the replication protocol waits for this snapshot. The receiver then keeps the files,
    // and is called when they are in the engine or the shard was closed.
    std::function<void()> finish_install;
  };

  EngineReplacement(Context& context, std::move_only_function<void()> on_replaced);
  ~EngineReplacement();

  // Not while is_running().
  void add(model::ShardId shard, Snapshot snapshot);
  // Builds the new engine, unless a shard that is known to be unreadable has no snapshot.
  void attempt();
  // The shards whose snapshots the next attempt needs. Called once in each round of requests.
  [[nodiscard]] std::vector<model::ShardId> shards_to_fetch();
  [[nodiscard]] bool is_running() const { return is_running_; }

 private:
  struct Export;

  [[nodiscard]] bool is_usable(model::ShardId shard, const Snapshot& snapshot) const;
  [[nodiscard]] bool must_keep_external_rows() const;
  [[nodiscard]] bool is_ready();
  void align_with_engine();
  void drop_unusable();
  void drop(model::ShardId shard);
  [[nodiscard]] std::vector<model::ShardId> missing() const;
  [[nodiscard]] std::set<model::ShardId> same_keyspaces(const std::vector<model::ShardId>& shards);
  [[nodiscard]] base::Result<std::shared_ptr<Export>> plan_export();
  void on_exported(const std::shared_ptr<Export>& exported);
  void on_replaced(const Export& exported);
  void end_attempt(const base::Status& status);

  Context& context_;
  std::move_only_function<void()> on_replaced_;
  std::map<model::ShardId, Snapshot> snapshots_;
  std::set<model::ShardId> unreadable_;  // as found by the attempts so far
  bool are_external_rows_unreadable_ = false;
  AbsorberSearch absorbers_;
  bool is_running_ = false;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
