// Applies each keyspace's MVCC retention, as stored in the directory, to the shards that this node
// leads.
//
// It writes only to shards whose setting differs, so the others stay quiesced.
// Threads: the node's reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "model/directory.h"
#include "model/ids.h"
#include "port/executor.h"
#include "router/callback_client.h"
#include "router/router.h"
#include "store/store.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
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

  [[nodiscard]] Verdict judge(model::ShardId shard) const;
  void correct_next_batch();
  void correct(model::ShardId shard);

  Parts parts_;
  router::CallbackClient caller_;
  std::map<model::KeyspaceId, std::int64_t> wanted_ms_;
  std::set<model::ShardId> suspects_;
  std::set<model::ShardId> in_flight_;
  base::Instant next_full_check_;
  bool is_reading_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
