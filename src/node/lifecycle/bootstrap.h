// Cluster bootstrap: the initial members agree on a first configuration that records the
// incarnation of every member's disk.
//
// Invariant: wiped voters never form a second cluster with the same name. A wiped directory looks
// like a fresh one, so no initial member votes until all of them have been present together. The
// member with the lowest id polls the others. When all have answered in one round that they are
// fresh too, the list of their incarnations becomes the first configuration. The other members copy
// it from any member that has it.
//
// A member that is absent, or that kept its disk, blocks the bootstrap. A node that finds a
// different incarnation under its name in a finished list has lost its disk, and exits.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/rpc/admin_frame.h"
#include "model/membership.h"
#include "node/lifecycle/node_context.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::node {

class ClusterBootstrap {
 public:
  // `on_formed` opens the meta shard. It runs once the first configuration is stored.
  ClusterBootstrap(NodeContext& node, std::move_only_function<base::Status()> on_formed);

  // Whether `origin` belongs to a cluster that has completed its bootstrap.
  [[nodiscard]] static bool is_done(const cluster::Origin& origin);
  void begin();
  void stop();
  // The members that the bootstrap is waiting for, as text for the operator.
  [[nodiscard]] std::string describe_wait() const;

 private:
  void ask_all();
  void log_missing_members();
  void on_greeted(model::NodeId member, base::Result<base::Buffer> reply);
  void on_other_engine(model::NodeId member, const cluster::JoinReply& answer);
  void end_round();
  void adopt(const model::Configuration& members);

  NodeContext& node_;
  std::move_only_function<base::Status()> on_formed_;
  std::unique_ptr<port::Timer> pause_;   // between rounds
  std::unique_ptr<port::Timer> notice_;  // logs the missing members
  base::Duration notice_pause_;
  // The incarnations reported in this round, and the number of answers outstanding.
  model::Configuration heard_;
  std::size_t waiting_ = 0;
  model::Configuration seen_;  // heard_ of the last completed round
};

// Stops the node with a fatal error: the cluster knows its name with a different disk.
void refuse_disk(NodeContext& node, const std::string& text);
// Stops the node with a fatal error: it was removed, and cannot rejoin with this directory.
void refuse_directory_of_removed(NodeContext& node);

}  // namespace ostraka::node
