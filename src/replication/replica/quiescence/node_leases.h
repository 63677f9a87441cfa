// Node leases: the promises that other nodes have given this node (node_promises.h). They let the
// leader of a quiesced shard serve reads without waking any replica. One request to a node covers
// all shards, and requests are sent only while such reads occur.
//
// Threads: one reactor. Bounds: one promise for each recently needed node.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replication/replica/clock/node_clocks.h"
#include "replication/replica/listener.h"

#include <cstdint>
#include <map>
#include <memory>

namespace ostraka::replica {

class SuspendDetector;

class NodeLeases {
 public:
  NodeLeases(port::Executor& executor, Peers& peers, NodeClocks& clocks,
             const protocol::Settings& settings);
  ~NodeLeases();
  NodeLeases(const NodeLeases&) = delete;
  NodeLeases& operator=(const NodeLeases&) = delete;

  // Whether `node` currently promises that its replicas of this generation stay silent, by a fresh
  // clock sample. In either case the promise is renewed for the next few seconds.
  [[nodiscard]] bool holds(model::NodeId node, std::uint64_t generation);
  // `ticket` is that of the request.
  void on_promise(model::NodeId from, std::uint64_t ticket, std::uint64_t generation);
  void stop();

 private:
  struct Lease {
    std::uint64_t generation = 0;
    base::Instant until;
    base::Instant needed_at;
    base::Instant first_asked_at;
  };

  [[nodiscard]] base::Instant watch_clock();
  void ask(model::NodeId node, base::Instant now);
  void tick();

  port::Executor& executor_;
  Peers& peers_;
  NodeClocks& clocks_;
  base::Duration length_;
  base::Duration interval_;
  std::unique_ptr<SuspendDetector> watch_;
  std::map<model::NodeId, Lease> leases_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
