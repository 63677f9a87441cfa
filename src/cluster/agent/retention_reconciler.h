// Applies each keyspace's retention of old versions and of changes, as stored in the directory, to
// the shards that this node leads.
//
// While one of the databases 0 to 15 has a keyspace, the meta shard gets that keyspace's change
// retention too. The stream then continues if the database is in the meta shard, or returns there.
//
// It writes only to shards whose setting differs, so the others stay quiesced.
// Threads: the node's reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "codec/command/operation.h"
#include "model/directory.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/callback_client.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace ostraka::cluster {

class RetentionReconciler {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::Router& router;
    DirectoryAccess& directory;
  };
  explicit RetentionReconciler(const Parts& parts)
      : parts_(parts), caller_(parts.executor, parts.router) {}

  // Takes the local directory, which may be stale.
  void on_directory(const model::Directory& directory);
  // This node may have become the shard's leader.
  void on_role(model::ShardId shard);
  // Called periodically.
  void tick();

 private:
  enum class Verdict : std::uint8_t { right, wrong, too_early };
  struct Retention {
    std::int64_t history_ms = 0;
    std::int64_t changes_ms = 0;
    std::uint32_t database = 0;
    friend bool operator==(const Retention&, const Retention&) = default;
  };

  [[nodiscard]] Verdict judge(model::ShardId shard) const;
  // The next write that the shard needs, if any. It points into the shard's bounds.
  [[nodiscard]] std::optional<codec::Operation> correction_of(model::ShardId shard,
                                                              const kv::StateMachine& state) const;
  void correct_next_batch();
  void correct(model::ShardId shard);

  Parts parts_;
  router::CallbackClient caller_;
  std::map<model::KeyspaceId, Retention> wanted_;
  std::set<model::ShardId> suspects_;
  std::set<model::ShardId> in_flight_;
  base::Instant next_full_check_;
  bool is_reading_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
