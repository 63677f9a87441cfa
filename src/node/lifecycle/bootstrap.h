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
#include "port/task/task_group.h"

#include <functional>
#include <string>

namespace ostraka::node {

class ClusterBootstrap {
 public:
  // `on_formed` opens the meta shard. It runs once the first configuration is stored.
  ClusterBootstrap(NodeContext& node, std::move_only_function<base::Status()> on_formed);

  // Whether `origin` belongs to a cluster that has completed its bootstrap.
  [[nodiscard]] static bool is_done(const cluster::Origin& origin);
  void begin();
  void stop() { tasks_.cancel(); }
  // The members that the bootstrap is waiting for, as text for the operator.
  [[nodiscard]] std::string describe_wait() const;

 private:
  [[nodiscard]] bool has_ended() const;
  port::Task<> log_missing_members();
  port::Task<> run_rounds();
  // Returns the member with the incarnation that it reports, if any.
  port::Task<model::Member> greet(model::Member member);
  // Acts on an answer that ends the bootstrap. Returns whether the member is fresh too.
  [[nodiscard]] bool on_answer(model::NodeId member, const cluster::JoinReply& answer);
  void on_other_engine(model::NodeId member, const cluster::JoinReply& answer);
  void adopt(const model::Configuration& members);

  NodeContext& node_;
  std::move_only_function<base::Status()> on_formed_;
  model::Configuration seen_;  // with the incarnations reported in the last completed round
  port::TaskGroup tasks_{node_.environment.executor};
};

// Stops the node with a fatal error: the cluster knows its name with a different disk.
void refuse_disk(NodeContext& node, const std::string& text);
// Stops the node with a fatal error: it was removed, and cannot rejoin with this directory.
void refuse_directory_of_removed(NodeContext& node);

}  // namespace ostraka::node
