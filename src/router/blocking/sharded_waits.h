// Waiters for keys of keyspaces that are cut into shards: each waits where its keys are, and goes
// along when the map says that they are elsewhere. For one whose keys are in several shards a part
// waits in each, and the first that is called gives it its turn.
//
// Threads: one reactor. Destruction calls nobody.
#pragma once

#include "model/ids.h"
#include "router/blocking/waiter.h"
#include "router/sharded/sharded_context.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::router {

class ShardedWaits {
 public:
  explicit ShardedWaits(ShardedContext& context)
      : context_(context), alive_(std::make_shared<ShardedWaits*>(this)) {}
  ShardedWaits(const ShardedWaits&) = delete;
  ShardedWaits& operator=(const ShardedWaits&) = delete;
  ~ShardedWaits() { *alive_ = nullptr; }

  void wait(Waiter& waiter);
  void leave(Waiter& waiter);
  void on_map_changed();

 private:
  struct Part final : Waiter {
    void on_wakeup(std::size_t key) override;

    Waiter* parent = nullptr;
    std::vector<std::size_t> keys;  // their numbers in the wish of the whole
  };
  using Parts = std::map<model::ShardId, Part>;

  // None: the keyspace is unknown.
  [[nodiscard]] model::ShardId shard_of(const WaitRequest& wait_request, std::size_t key) const;
  [[nodiscard]] bool are_all_keys_in(const WaitRequest& wait_request, model::ShardId shard) const;
  [[nodiscard]] bool has_moved(const Waiter& waiter) const;
  // False: a key is nowhere.
  [[nodiscard]] bool wait_cross_shard(Waiter& waiter);
  void wake_unroutable();

  ShardedContext& context_;
  // That have not left. Without a shard: they wait in parts, or their keys are nowhere, and their
  // commands will say why.
  std::map<std::pair<model::ShardId, std::uint64_t>, Waiter*> all_;  // by shard and number
  std::map<std::uint64_t, Parts> parts_;                             // by number
  std::uint64_t last_without_shard_ = 0;
  // Outlived by closures in the executor's queue.
  std::shared_ptr<ShardedWaits*> alive_;
};

}  // namespace ostraka::router
