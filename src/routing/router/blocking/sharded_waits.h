// Waiters on keys of sharded keyspaces. Each waits in the shard that has its keys, and follows them
// when the shard map changes. A waiter with keys in several shards has a part in each shard, and is
// woken by the first part that is woken.
//
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "model/ids.h"
#include "port/task/callback_guard.h"
#include "routing/router/blocking/waiter.h"
#include "routing/router/sharded/sharded_context.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::router {

class ShardedWaits {
 public:
  explicit ShardedWaits(ShardedContext& context) : context_(context) {}
  ShardedWaits(const ShardedWaits&) = delete;
  ShardedWaits& operator=(const ShardedWaits&) = delete;
  ~ShardedWaits() = default;

  void wait(Waiter& waiter);
  void leave(Waiter& waiter);
  void on_map_changed();

 private:
  struct Part final : Waiter {
    void on_wakeup(std::size_t key) override;

    Waiter* parent = nullptr;
    std::vector<std::size_t> keys;  // indexes into the parent's WaitRequest::keys
  };
  using Parts = std::map<model::ShardId, Part>;

  // None if the keyspace is unknown.
  [[nodiscard]] model::ShardId shard_of(const WaitRequest& wait_request, std::size_t key) const;
  [[nodiscard]] bool are_all_keys_in(const WaitRequest& wait_request, model::ShardId shard) const;
  [[nodiscard]] bool has_moved(const Waiter& waiter) const;
  // Returns false if a key has no shard.
  [[nodiscard]] bool wait_cross_shard(Waiter& waiter);
  void wake_unroutable();

  ShardedContext& context_;
  // All waiters that have not left. A waiter without a shard either waits in parts, or has
  // unroutable keys, in which case its command reports the error.
  std::map<std::pair<model::ShardId, std::uint64_t>, Waiter*> all_;  // by shard and number
  std::map<std::uint64_t, Parts> parts_;                             // by number
  std::uint64_t last_without_shard_ = 0;
  // Closures in the executor's queue can outlive this object, and check this pointer.
  port::CallbackGuard guard_;
};

}  // namespace ostraka::router
