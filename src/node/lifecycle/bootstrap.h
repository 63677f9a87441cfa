// Forming a cluster: the first configuration names every member's disk.
//
// A fresh directory knows nothing, and neither does a wiped one. So none of the first members votes
// before all of them have been there once: the one with the lowest id asks the others, and when
// each has answered in one round that it is fresh, too, the list with everybody's incarnation is
// the first configuration. The others copy it from whoever has it. Who finds another incarnation
// than its own in a finished list has lost its disk since. Hence wiped voters never form a second
// cluster of the same name: one node that kept its disk, or is merely absent, prevents it.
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
  // `on_formed` opens the shard: the first configuration is stored then.
  ClusterBootstrap(NodeContext& node, std::move_only_function<base::Status()> on_formed);

  // Whether the directory of `origin` is that of a cluster that has begun.
  [[nodiscard]] static bool is_done(const cluster::Origin& origin);
  void begin();
  void stop();
  // For the operator, while the cluster has not begun.
  [[nodiscard]] std::string awaited_members() const;

 private:
  void ask_all();
  void log_missing_members();
  void on_greeted(model::NodeId member, base::Result<base::Buffer> reply);
  void on_other_engine(model::NodeId member, const cluster::JoinReply& answer);
  void end_round();
  void adopt(const model::Configuration& members);

  NodeContext& node_;
  std::move_only_function<base::Status()> on_formed_;
  std::unique_ptr<port::Timer> pause_;   // between two rounds
  std::unique_ptr<port::Timer> notice_;  // for the operator
  base::Duration notice_pause_;
  // What this round's answers say, and how many are still to come.
  model::Configuration heard_;
  std::size_t waiting_ = 0;
  model::Configuration seen_;  // heard_ of the last round that ended
};

// Ends the node: the cluster knows its name with another disk.
void refuse_disk(NodeContext& node, const std::string& text);
// Ends the node: it was removed, and its directory is no way back.
void refuse_directory_of_removed(NodeContext& node);

}  // namespace ostraka::node
