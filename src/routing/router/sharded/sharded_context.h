// What the sessions of a ClusterRouter share: the shard map, the routers, the limits, and the
// scheduling of calls that cannot be sent yet.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "port/executor.h"
#include "routing/router/node_router.h"
#include "routing/router/shard_map.h"
#include "routing/router/sharded/command_route.h"
#include "routing/router/sharded/routed_call.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::router {

class ShardRouters;

class ShardedContext {
 public:
  ShardedContext(port::Executor& executor_ref, ShardRouters& routers_ref, RouterLoad& load_ref,
                 const RouterOptions& given);
  ShardedContext(const ShardedContext&) = delete;
  ShardedContext& operator=(const ShardedContext&) = delete;
  ~ShardedContext() { *alive_ = nullptr; }

  void set_map(std::shared_ptr<ShardMap> now);
  void patch_map(ShardMapPatch patch);
  void copy_orders(const model::Directory& directory) { map_->copy_orders(directory); }
  [[nodiscard]] const ShardMap& map() const { return *map_; }
  [[nodiscard]] bool has_keyspaces() const { return !map_->directory().keyspaces.empty(); }
  // Incremented whenever keys may have moved to another shard.
  [[nodiscard]] std::uint64_t map_generation() const { return map_generation_; }
  // See Router::boundaries().
  [[nodiscard]] std::shared_ptr<const ShardBoundaries> boundaries(model::KeyspaceId keyspace);
  [[nodiscard]] bool stopped() const { return stopped_; }
  // Ends all calls.
  void stop();

  // The session has waiting calls. It is advanced at the end of this turn, and again when it asks.
  void schedule_session(ShardedSession& session);
  void forget(ShardedSession& session);

  [[nodiscard]] RoutedCall& take_call();
  void give_back(RoutedCall& call) { free_.push_back(&call); }

  port::Executor& executor;
  ShardRouters& routers;
  RouterLoad& load;  // of the whole node
  const RouterOptions options;
  RouteFinder finder;
  RouterCounters counters;  // for calls that reached no shard
  // ClusterRouter::set_script_check()
  std::function<base::Status(model::KeyspaceId, base::ByteView)> script_check;

 private:
  void on_boundaries_changed(const ShardMap& before);
  void schedule_pass();
  void look();

  std::shared_ptr<ShardMap> map_ = std::make_shared<ShardMap>();
  std::uint64_t map_generation_ = 1;
  std::map<model::KeyspaceId, std::shared_ptr<const ShardBoundaries>> boundaries_;  // of `map_`
  std::uint64_t boundaries_made_ = 0;
  bool stopped_ = false;
  std::vector<ShardedSession*> scheduled_sessions_;  // null: the session was destroyed
  bool is_pass_scheduled_ = false;
  std::unique_ptr<port::Timer> timer_;
  std::deque<RoutedCall> pool_;
  std::vector<RoutedCall*> free_;
  // Closures in the executor's queue can outlive this object, and check this pointer.
  std::shared_ptr<ShardedContext*> alive_;
};

}  // namespace ostraka::router
