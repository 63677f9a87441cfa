// Reads and changes the size limits of databases, from any node.
//
// A change is first stored in the directory, and then written to every shard of the database. It
// succeeds only when all shards have it, so nothing is evicted under the old limit afterwards. If
// the node fails in between, the shards' leaders complete the change (cache_shares.h).
//
// Design: docs/design/0052. Threads: the node's reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/caches/cache_rules.h"
#include "cluster/directory/directory_access.h"
#include "model/cache_limit.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <functional>
#include <map>

namespace ostraka::cluster {

// Sums over shards.
struct CacheUsage {
  std::uint64_t limit_bytes = 0;
  std::uint64_t used_bytes = 0;
  std::uint64_t evicted_keys = 0;
  std::uint64_t full_shards = 0;  // those that refuse writes
  bool is_measured = true;        // otherwise `used_bytes` is a lower bound

  void add(const codec::CacheShardStatus& shard) {
    limit_bytes += shard.share.bytes;
    used_bytes += shard.used_bytes;
    evicted_keys += shard.evicted_keys;
    full_shards += shard.is_full ? 1 : 0;
    is_measured = is_measured && shard.is_measured;
  }
};

// A database is named by the keyspace that serves it, or by its unsharded keyspace.
class CacheLimits {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::ClusterRouter& router;
    DirectoryAccess& directory;
  };
  using OnDone = std::move_only_function<void(base::Status)>;
  using OnUsage = std::move_only_function<void(base::Result<CacheUsage>)>;

  explicit CacheLimits(const Parts& parts) : parts_(parts) {}

  // From the local directory and this object's own changes.
  [[nodiscard]] model::CacheLimit limit_of(model::KeyspaceId keyspace) const;
  [[nodiscard]] bool has_limits() const;
  // Ends within about four seconds, possibly at once. Errors: those of check_cache_change() and of
  // a write; not_found; deadline_exceeded (the change is stored, but a shard does not have it yet).
  void change(model::KeyspaceId keyspace, const CacheChange& change, OnDone on_done);
  // Asks the leader of every shard, for at most a second. Errors: deadline_exceeded.
  void usage(model::KeyspaceId keyspace, OnUsage on_usage);

 private:
  port::Task<base::Status> apply_change(model::KeyspaceId keyspace, CacheChange change);

  Parts parts_;
  std::map<model::CacheId, model::CacheRecord> written_;  // the local directory may lack them
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
