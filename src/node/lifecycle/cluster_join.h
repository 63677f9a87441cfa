// Joining: a new node has no identity until a member of the cluster gives it one.
//
// Asks the member that --join names, follows redirections to the leader, and gives up after a
// bounded number of tries. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/rpc/admin_frame.h"
#include "node/lifecycle/node_context.h"
#include "peer/transport.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::node {

class ClusterJoin {
 public:
  // `on_admitted` goes on starting: identity, first members and engine are in the context then.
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
  std::string next_;  // whom to ask
  int tries_left_ = 0;
};

}  // namespace ostraka::node
