// The NodeRouters of all shards except the meta shard. A router is created on first use, and
// destroyed when its shard leaves the map or it has been idle for some minutes.
//
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/pointer_index.h"
#include "base/prng.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "routing/router/cluster_router.h"
#include "routing/router/node_router.h"
#include "routing/router/shard_map.h"
#include "routing/router/sharded/command_route.h"

#include <cstddef>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::router {

struct ShardEntry;

// Ordering state for the calls that a channel has carried since it was last empty.
struct ShardChannelOrder {
  std::uint64_t refusals = 0;  // the shard's refusal count known before the first call
  KeyBits written = 0;
  KeyBits read = 0;
  bool has_conflict = false;  // a call was refused, so later calls would be too
};

// A pooled session with one shard. It belongs to a client connection only while that connection has
// calls in flight there, so there are never more channels than calls.
struct ShardChannel {
  model::ShardId shard;
  ShardEntry* entry = nullptr;
  std::unique_ptr<Session> session;
  std::size_t calls = 0;
  ShardChannelOrder order;
};

struct ShardEntry {
  std::unique_ptr<NodeRouter> router;
  std::vector<std::unique_ptr<ShardChannel>> idle;
  std::size_t taken = 0;                        // channels in use
  std::uint64_t refusals = 0;                   // the highest count that the shard has reported
  bool used = false;                            // since the last idle check
  base::Instant ends = base::Instant::never();  // set once the shard has left the map
};

class ShardRouters {
 public:
  // `options` are those of the meta shard. The caller enforces their limits.
  ShardRouters(port::Executor& executor, ShardAccess& shards, peer::Transport& transport,
               const RouterOptions& options);

  // Null if the shard has no router.
  [[nodiscard]] NodeRouter* find(model::ShardId shard);
  NodeRouter& at(model::ShardId shard) { return *entry(shard).router; }
  [[nodiscard]] std::unique_ptr<ShardChannel> take_shard_channel(model::ShardId shard);
  // Requires that the channel has no calls in flight.
  void give_back(std::unique_ptr<ShardChannel> shard_channel);

  // Updates the replica locations and read balancing. `now` must stay valid until the next call.
  void set_replica_map(const ShardMap& now);
  // Whether the shard is in the map, so that this node may have a replica for follower reads.
  [[nodiscard]] bool is_known(model::ShardId shard) const { return record_of(shard) != nullptr; }
  // Calls to shards that have left the map get a short grace period to be answered.
  void set_map(const ShardMap& before, const ShardMap& now);
  // The shard's record in the current map was replaced.
  void on_record_changed(model::ShardId shard);
  template <typename Action>
  void for_each(Action action) {
    for (auto& [shard, entry] : entries_) {
      action(*entry.router);
    }
  }
  void stop();
  // Adds the status of these routers, including the counters of destroyed routers.
  void add_to(RouterStatus& status) const;

 private:
  ShardEntry& entry(model::ShardId shard);
  void set_read_routing(model::ShardId shard, NodeRouter& router) const;
  [[nodiscard]] const model::ShardRecord* record_of(model::ShardId shard) const;
  void evict_unused();
  void arm();
  [[nodiscard]] static bool is_unused(const ShardEntry& entry);
  void end(ShardEntry& entry);

  port::Executor& executor_;
  ShardAccess& shards_;
  peer::Transport& transport_;
  RouterOptions options_;
  base::Prng seeds_;
  std::map<model::ShardId, ShardEntry> entries_;
  RouterCounters ended_;
  const ShardMap* map_ = nullptr;
  base::Instant check_at_ = base::Instant::never();  // the next idle check
  std::unique_ptr<port::Timer> timer_;
  base::PointerIndex<ShardEntry> by_id_;  // of entries_
};

}  // namespace ostraka::router
