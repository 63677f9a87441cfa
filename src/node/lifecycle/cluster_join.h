// Joins an existing cluster. A new node has no identity until the cluster assigns one.
//
// Asks the member given in --join, follows redirects to the leader, and gives up after a bounded
// number of attempts.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/rpc/admin_frame.h"
#include "node/lifecycle/node_context.h"
#include "replication/peer/transport.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::node {

class ClusterJoin {
 public:
  // `on_admitted` continues startup. The identity, members and engine are then in the context.
  ClusterJoin(NodeContext& node, std::move_only_function<base::Status()> on_admitted);

  void begin();
  void stop() { retry_->disarm(); }

 private:
  void ask(const std::string& address);
  void on_reply(base::Result<base::Buffer> reply);
  [[nodiscard]] base::Status adopt_engine(const cluster::JoinReply& answer);
  void admitted(const cluster::JoinReply& answer);
  void refused(base::Error error, const std::string& redirect);

  NodeContext& node_;
  std::move_only_function<base::Status()> on_admitted_;
  std::unique_ptr<peer::Transport> transport_;
  std::unique_ptr<port::Timer> retry_;
  std::string next_;  // the address to ask next
  int tries_left_ = 0;
};

}  // namespace ostraka::node
