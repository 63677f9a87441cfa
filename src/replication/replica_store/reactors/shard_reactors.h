// Hosts the replicas of keyspace shards on the reactors other than the main reactor.
//
// Commands, reads, log writes and messages between peers travel as messages. For everything else
// the main reactor calls stop(), and then uses the replicas directly until the end of its turn.
//
// Invariant: during a stop, no call between the store and a replica is in transit. The store then
// behaves exactly as with one reactor. Only results for clients may lag.
//
// Design: docs/design/0044. Threads: the main reactor. Ownership: outlives the replicas.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard_id_ranges.h"
#include "port/engine.h"
#include "port/engine_cache.h"
#include "replication/replica/reactor_services.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/options.h"
#include "replication/replica_store/reactors/client_proxy.h"
#include "replication/replica_store/reactors/host_proxy.h"
#include "replication/replica_store/reactors/hosted_replica.h"
#include "replication/replica_store/reactors/log_proxy.h"
#include "replication/replica_store/reactors/peers_proxy.h"
#include "replication/replica_store/reactors/reactor_link.h"
#include "replication/replica_store/reactors/read_relay.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

// What the replicas on one reactor use in place of the node's parts.
struct ShardReactor {
  ShardReactor(NodeParts& node, std::size_t index, port::Engine& engine,
               const std::vector<model::Member>& members, const Options& options);

  [[nodiscard]] port::EngineCache* cache_of(model::ShardId shard) const {
    return (model::has_shared_storage(shard) ? table_fetcher : engine_cache).get();
  }

  ReactorLink link;
  ReadRelay reads;
  port::Executor& executor;
  std::unique_ptr<port::EngineCache> engine_cache;   // null if the engine has none
  std::unique_ptr<port::EngineCache> table_fetcher;  // null if the node has none
  LogProxy log;
  PeersProxy peers;
  HostProxy host;
  ClientProxy clients;
  replica::ReactorServices services;
  std::size_t replicas = 0;
};

class ShardReactors {
 public:
  // `node.reactors` has more than one reactor. `members` changes only during a stop.
  ShardReactors(NodeParts node, port::Engine& engine, const std::vector<model::Member>& members,
                const Options& options);
  ~ShardReactors();
  ShardReactors(const ShardReactors&) = delete;
  ShardReactors& operator=(const ShardReactors&) = delete;

  // Stops the other reactors until the end of this turn, and runs the calls in transit. These may
  // close replicas, so the store must not be in the middle of anything.
  void stop();
  // Stops them until destruction, and runs nothing.
  void halt();
  [[nodiscard]] bool are_stopped() const { return are_stopped_; }

  // --- During a stop. ---
  // The reactor with the fewest replicas.
  [[nodiscard]] ShardReactor& choose();
  // Call before the replica starts.
  void add(model::ShardId shard, ShardReactor& reactor, replica::Replica& replica);
  // Call after the replica has stopped. Does nothing for a replica on the main reactor.
  void remove(model::ShardId shard);
  void set_sessions(replica::SessionListener* sessions) { node_.sessions = sessions; }
  void set_watcher(kv::KeyWatcher& watcher) { node_.watcher = &watcher; }
  void stop_services();

  // --- At any time. ---
  // Null unless the shard is open on another reactor.
  [[nodiscard]] HostedReplica* find(model::ShardId shard) const { return node_.find(shard); }
  // Returns false if the read is not waiting for another reactor.
  bool cancel_read(const replica::Read& read);
  // These return false if the frame is for a replica on the main reactor.
  [[nodiscard]] bool on_read_index_request(model::NodeId from, model::ShardId shard,
                                           base::ByteView body);
  [[nodiscard]] bool on_read_index_reply(model::NodeId from, model::ShardId shard,
                                         base::ByteView body);
  // By reactor, without the main reactor.
  [[nodiscard]] std::vector<std::size_t> replica_counts() const;

 private:
  void resume();

  NodeParts node_;
  std::vector<std::unique_ptr<ShardReactor>> reactors_;
  std::map<model::ShardId, std::unique_ptr<HostedReplica>> hosted_;
  std::uint64_t replicas_added_ = 0;
  bool are_stopped_ = false;
  std::shared_ptr<bool> may_resume_ = std::make_shared<bool>(true);  // null after halt()
};

}  // namespace ostraka::store
