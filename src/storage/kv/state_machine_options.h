// The limits and options of a shard's state machine (state_machine.h). Values only.
#pragma once

#include "base/budget.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "storage/kv/list_limits.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>

namespace ostraka::tables {
class TableFetcher;
}  // namespace ostraka::tables

namespace ostraka::kv {

class ChecksumListener;  // checksum.h
class KeyWatcher;        // key_watcher.h

// Limits on sessions. They affect results, so they must be equal on all replicas.
struct SessionLimits {
  std::uint32_t replies_kept_max = 8192;  // per session; the oldest reply is dropped first
  // An idle session expires after this much log time. A shorter time turns a partitioned node's
  // retries into unknown outcomes sooner; a longer time retains replies for dead nodes longer.
  std::int64_t expiry_ms = 60'000;
  // Above this, the least recently used session ends, and its retries get unknown outcomes. A
  // higher limit costs state on every replica.
  std::uint32_t sessions_max = 4096;
};

// What the shard holds, and how it uses the engine and memory.
struct StateMachineOptions {
  // The inclusive range of unsharded keyspaces; partitioned keyspaces (model/shard.h) are excluded.
  // Must be equal on all replicas and disjoint between shards that share an engine. A command with
  // an operation outside the range does nothing and returns wrong_shard.
  model::KeyspaceId keyspace_first = model::KeyspaceId(0);
  model::KeyspaceId keyspace_last = model::KeyspaceId(std::numeric_limits<std::uint32_t>::max());
  // The shard holds a key range of one keyspace, given by its log, and holds nothing before the
  // `define_shard` entry. The two members above are then ignored.
  bool learns_bounds = false;
  // This node. If the shard's first configuration makes it log-only, it never learns the bounds.
  model::NodeId self = {};
  // Buffered writes above this size go to the engine; large batches cost less per key. The default
  // takes 3 to 4 ms on a pool thread, and the reactor blocks if twice as much accumulates
  // meanwhile. 0: write synchronously on the reactor.
  std::size_t write_behind_bytes = std::size_t{1} << 20;
  // The node-wide limit on buffered writes. Without it, evenly loaded shards would reach their own
  // limits at the same time and stall the node.
  base::Budget* write_behind_budget = nullptr;
  // The limit on cache memory, allocated on demand; 0: no cache. Results do not depend on it. The
  // default holds a million records of 256 bytes.
  std::size_t cache_bytes = std::size_t{320} << 20;
  // The cache memory that all shards of a node share. Null: only cache_bytes applies.
  base::Budget* cache_budget = nullptr;
  // For a log with missing entries (replication/replica_store/recovery/salvage.h): executes a
  // session's commands even if earlier commands or the registration are missing.
  bool tolerates_log_gaps = false;
  // Notified of changed keys; outlives the state machine. May be null.
  KeyWatcher* watcher = nullptr;
  // Gets a scan for each consistency check; outlives the state machine. Null: none is made.
  ChecksumListener* checksums = nullptr;
  // The highest cluster version that this binary supports. Newer state or entries stop the shard.
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  // A monotonic clock. If set, a scan step in a read stops after about 2 ms and returns a
  // continuation, so a slow disk does not block other clients. Scans in log entries ignore it,
  // because they must be deterministic.
  std::function<base::Instant()> now = {};
  std::function<base::WallTime()> local_clock = {};  // for kv:expiry_by_local_clock only
  ListLimits lists = {};
  tables::TableFetcher* tables = nullptr;  // for shared storage; null: tables cannot be read
};

}  // namespace ostraka::kv
