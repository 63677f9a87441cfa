// Applies each etcd keyspace's settings, as stored in the directory, to the store of the shard
// that this node leads.
//
// It compares them with the local replica repeatedly, so a lost command or a former leader's
// delayed command is corrected, and a shard with the right settings stays quiescent. It runs on
// every node, because a node may lead a keyspace that it does not serve. Threads: one reactor.
#pragma once

#include "cluster/router_calls.h"
#include "model/directory.h"
#include "model/ids.h"
#include "node/lifecycle/node_context.h"

#include <memory>
#include <set>

namespace ostraka::node {

class EtcdSettingsReconciler {
 public:
  // Requires the node's store and router.
  explicit EtcdSettingsReconciler(NodeContext& node);

  // Called periodically.
  void check();

 private:
  [[nodiscard]] bool needs_correction(const model::KeyspaceRecord& keyspace) const;
  void correct(const model::KeyspaceRecord& keyspace);

  NodeContext& node_;
  cluster::RouterCalls calls_;
  std::set<model::KeyspaceId> in_flight_;
  bool is_reading_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::node
