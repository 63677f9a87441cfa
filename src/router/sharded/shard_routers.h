// The NodeRouters of all shards but the home one: made when a shard is first used, ended when it is
// gone from the map or nobody used it for some minutes.
//
// Threads: one reactor. Destruction calls nobody.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "model/ids.h"
#include "peer/transport.h"
#include "port/executor.h"
#include "router/cluster_router.h"
#include "router/node_router.h"
#include "router/shard_map.h"
#include "router/sharded/command_route.h"

#include <cstddef>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::router {

struct ShardEntry;

// Of the calls that a branch has had since it last had none.
struct ShardChannelOrder {
  std::uint64_t refusals = 0;  // of the shard, as far as known before the first of them
  KeyBits written = 0;
  KeyBits read = 0;
  bool has_conflict = false;  // one was turned away: so would be what follows
};

// A session with one shard. Has one client connection as long as something of it is in flight there
// and another one afterwards, so that there are no more of them than calls.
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
  std::size_t taken = 0;                        // branches
  std::uint64_t refusals = 0;                   // the highest count that the shard has told
  bool used = false;                            // since the last look
  base::Instant ends = base::Instant::never();  // the shard is gone from the map
};

class ShardRouters {
 public:
  // `options` are those of the home shard; their bounds are left to the caller.
  ShardRouters(port::Executor& executor, ShardAccess& shards, peer::Transport& transport,
               const RouterOptions& options);

  // Null when nobody used it.
  [[nodiscard]] NodeRouter* find(model::ShardId shard);
  NodeRouter& at(model::ShardId shard) { return *entry(shard).router; }
  [[nodiscard]] std::unique_ptr<ShardChannel> take_shard_channel(model::ShardId shard);
  // Requires that nothing of it is in flight.
  void give_back(std::unique_ptr<ShardChannel> shard_channel);

  // Who has copies, and how reads of them are spread. `now` lives until the next call.
  void set_replica_map(const ShardMap& now);
  // Whether a node that is asked for a read by its own copy may have one.
  [[nodiscard]] bool is_known(model::ShardId shard) const { return record_of(shard) != nullptr; }
  // Calls to shards that are not in it any more have a little time to be answered.
  void set_map(const ShardMap& before, const ShardMap& now);
  template <typename Action>
  void for_each(Action action) {
    for (auto& [shard, entry] : entries_) {
      action(*entry.router);
    }
  }
  void stop();
  // Adds what these routers did, also those that have ended.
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
  base::Instant check_at_ = base::Instant::never();  // for what nobody uses
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::router
