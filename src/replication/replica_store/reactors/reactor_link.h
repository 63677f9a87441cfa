// The connection between the main reactor and one reactor that hosts replicas.
//
// Threads: each mailbox belongs to its sender. NodeParts changes only while the other reactors are
// stopped, so they may read it. The objects that it names belong to the main reactor.
#pragma once

#include "base/pointer_index.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "port/engine_cache.h"
#include "port/log_store.h"
#include "port/reactor_group.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/listener.h"
#include "replication/replica_store/reactors/mailbox.h"
#include "storage/kv/key_watcher.h"

#include <cstddef>
#include <functional>

namespace ostraka::store {

class HostedReplica;
class ReadRelay;

struct NodeParts {
  port::ReactorGroup& reactors;
  port::LogStore& log;
  replica::Peers& peers;
  replica::Host& host;
  replica::ClockFence& fence;
  port::EngineCache* tables = nullptr;  // the main reactor's, for shared storage
  std::function<void()> stop_reactors;  // ShardReactors::stop()
  replica::SessionListener* sessions = nullptr;
  kv::KeyWatcher* watcher = nullptr;
  model::ClusterVersion target_version = {};  // of replica::Host, as of the last stop
  base::PointerIndex<HostedReplica> hosted = {};

  // Null unless the shard is open on another reactor.
  [[nodiscard]] HostedReplica* find(model::ShardId shard) const {
    return hosted.find(shard.value());
  }
};

struct ReactorLink {
  ReactorLink(NodeParts& node_parts, std::size_t reactor, ReadRelay& read_relay)
      : node(node_parts),
        reads(read_relay),
        to_replicas(node.reactors, port::kMainReactor, reactor, *this),
        to_store(node.reactors, reactor, port::kMainReactor, *this),
        to_clients(node.reactors, reactor, port::kMainReactor, *this) {}

  NodeParts& node;
  ReadRelay& reads;
  Mailbox<ReactorLink> to_replicas;
  Mailbox<ReactorLink> to_store;  // log writes and messages to peers
  // Results and notifications. Never bypassed: their receivers may be the ones that stop the
  // reactors, and do not expect to be called in that function.
  Mailbox<ReactorLink> to_clients;
};

}  // namespace ostraka::store
