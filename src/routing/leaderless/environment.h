// The ports, options and counters of the leaderless service.
//
// Threads: one reactor. Everything referenced here must outlive the service.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replication/peer/transport.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <vector>

namespace ostraka::leaderless {

// Reserved identifiers for the journal and the engine rows of all leaderless keyspaces.
inline constexpr model::ShardId kJournalShard{0xffff'ffff'ffff'fff0U};
inline constexpr model::KeyspaceId kRowsKeyspace{0xfffe'ffffU};
// The engine range that holds all leaderless data.
[[nodiscard]] port::FamilyRange stored_rows();

class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;
  // The cluster's members; empty while they are unknown.
  [[nodiscard]] virtual const std::vector<model::Member>& members() const = 0;
  [[nodiscard]] virtual model::ClusterVersion cluster_version() const = 0;
  // For timestamps and expiry: the node's wall clock, unless the node has found it to be wrong.
  [[nodiscard]] virtual base::WallTime wall() = 0;
  // Makes the engine's contents durable. Never calls `on_done` synchronously.
  virtual void checkpoint(std::move_only_function<void(base::Status)> on_done) = 0;
  // Whether the disk has free space beyond its reserve.
  [[nodiscard]] virtual bool has_room() const = 0;
  // Whether the engine is about to be replaced by an engine with an earlier state.
  [[nodiscard]] virtual bool is_damaged() const = 0;
  // The memory budget of the record cache, shared with the shards' caches.
  [[nodiscard]] virtual base::Budget* record_budget() = 0;
};

struct Environment {
  port::Executor& executor;
  port::Engine& engine;
  port::LogStore& log;
  peer::Transport& transport;
  Host& host;
  model::NodeId self;
  std::uint64_t seed = 0;  // must differ after every restart
  model::ClusterId cluster = {};
};

struct Options {
  // Limit for the record cache, in addition to the host's budget. With less, more writes have to
  // read the engine first.
  std::size_t cache_bytes = std::numeric_limits<std::size_t>::max();
  // Journal size that triggers a checkpoint; the journal is also kept in memory. A larger size
  // means fewer checkpoints and a longer restart.
  std::size_t checkpoint_bytes = 48U << 20;
  base::Duration checkpoint_age = base::Duration::seconds(60);
  // Time between anti-entropy rounds with the same node. Longer: replicas stay stale for longer.
  base::Duration repair_interval = base::Duration::seconds(2);
  // Rate limit for anti-entropy, and separately for hinted handoff. A higher rate converges sooner,
  // and leaves less disk and network bandwidth for clients.
  std::uint64_t repair_bytes_per_second = 16U << 20;
  // The tombstone grace period. Must exceed the lifetime of a request, and of a message on a
  // connection that stays up.
  base::Duration grace = base::Duration::seconds(20);
  // Actors that last wrote a key longer ago may be pruned from a large version vector. Wall clocks
  // must differ by less than half of this.
  base::Duration actor_age = base::Duration::seconds(3600);
};

// Totals since the start. A request is counted on the node that coordinates it.
struct Counters {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t sloppy_reads = 0;  // reads that counted fallback replicas
  std::uint64_t sloppy_writes = 0;
  std::uint64_t forwarded = 0;
  std::uint64_t without_quorum = 0;
  std::uint64_t read_repairs = 0;
  std::uint64_t overwritten = 0;  // values lost to a concurrent write (last-writer-wins)
  std::uint64_t folded = 0;       // times that a version vector was pruned
  std::uint64_t repair_rounds = 0;
  std::uint64_t repair_bytes = 0;  // anti-entropy requests and replies
  std::uint64_t repair_records = 0;
  std::uint64_t handed_off = 0;
  std::uint64_t collected = 0;  // tombstones
};

}  // namespace ostraka::leaderless
