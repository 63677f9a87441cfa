// Keeps a fork away from its original's standby, primary, sites and failover lock.
//
// Their addresses are replicated state, which `ostraka fork` cannot change in a single directory.
// So the fork's first leader removes them, in one command that also stores the fork's ID. Until a
// node has applied that command it is isolated: it runs no replication between clusters, and cannot
// reach a failover lock.
//
// Threads: one reactor.
#pragma once

#include "cluster/membership/fork_file.h"
#include "node/lifecycle/node_context.h"
#include "port/network.h"

#include <memory>
#include <utility>
#include <vector>

namespace ostraka::node {

class ForkIsolation {
 public:
  ForkIsolation(NodeContext& node, cluster::Fork fork)
      : node_(node), fork_(std::move(fork)), is_isolated_(fork_.id != 0) {}

  [[nodiscard]] const cluster::Fork& fork() const { return fork_; }
  [[nodiscard]] bool is_isolated() const { return is_isolated_; }
  // A view of `network` that refuses to connect during the isolation. It lives as long as this
  // object. Null stays null.
  [[nodiscard]] port::Network* guard(port::Network* network);
  // Called twice a second.
  void tick();

 private:
  void remove_links(replica::Replica& meta_shard);

  NodeContext& node_;
  cluster::Fork fork_;
  bool is_isolated_;
  bool is_writing_ = false;
  std::vector<std::unique_ptr<port::Network>> networks_;
};

}  // namespace ostraka::node
