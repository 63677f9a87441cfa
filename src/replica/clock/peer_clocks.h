// Whether the voters' monotonic clocks run as fast as this node's. The lease measures a voter's
// promise by both: of one whose clock runs away it must not make use.
//
// Every replica that is awake asks the voters now and then, a leader often, unless another shard of
// this node has just done it (NodeClocks), and compares as NTP does: asked, received and answered
// in one step, answer received. A program that does not know the question does not answer it; its
// promises count. Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replica/clock/node_clocks.h"
#include "replica/listener.h"
#include "replica/options.h"
#include "replica/reads/read_index_frame.h"
#include "replica/replica.h"

#include <string>
#include <vector>

namespace ostraka::replica {

class PeerClocks {
 public:
  struct Environment {
    model::NodeId self;
    port::Executor& executor;
    Peers& peers;
    const protocol::Protocol& protocol;
    const Options& options;
    NodeClocks* shared;  // of all shards of the node; null: this one's own
  };
  explicit PeerClocks(const Environment& environment)
      : env_(environment), clocks_(env_.shared == nullptr ? own_ : *env_.shared) {}
  PeerClocks(const PeerClocks&) = delete;
  PeerClocks& operator=(const PeerClocks&) = delete;

  // Asks all of them, but none more than twenty times a second.
  void ask();
  void on_reply(model::NodeId from, const ReadIndexReply& reply);
  // False while its clock runs at another rate, or has answered but is not known to run at the
  // same.
  [[nodiscard]] bool may_rely_on(model::NodeId voter) const;
  [[nodiscard]] std::vector<PeerClock> status() const;

 private:
  Environment env_;
  NodeClocks own_;
  NodeClocks& clocks_;
  std::string frame_;
};

}  // namespace ostraka::replica
