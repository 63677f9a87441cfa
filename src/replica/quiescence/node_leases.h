// The promises that other nodes have given this one (node_promises.h): by them the leader of a
// shard that sleeps answers reads without waking anybody. One question to a node serves all shards,
// and a node is asked only while there are such reads.
//
// Threads: one reactor. Bounds: a promise for each node that was needed lately.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replica/clock/node_clocks.h"
#include "replica/listener.h"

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

  // Whether the replicas of that generation on `node` are silent now, by a clock that is sampled
  // here. Either way the node is asked for its promise from now on, for some seconds.
  [[nodiscard]] bool holds(model::NodeId node, std::uint64_t generation);
  // `ticket`: of the question.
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
