// Checks that the voters' monotonic clocks run at the same rate as this node's. A lease is measured
// on both clocks, so it must not count the promise of a voter whose clock drifts too much.
//
// Every active replica probes the voters periodically, a leader more often, unless another shard of
// the node has just done so (NodeClocks). Samples are compared as in NTP. An older release that
// does not know the probe does not answer it, and its promises count.
// Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replication/replica/clock/node_clocks.h"
#include "replication/replica/listener.h"
#include "replication/replica/options.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/replica.h"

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
    NodeClocks* shared;  // shared by the node's shards; null: use own_
  };
  explicit PeerClocks(const Environment& environment)
      : env_(environment), clocks_(env_.shared == nullptr ? own_ : *env_.shared) {}
  PeerClocks(const PeerClocks&) = delete;
  PeerClocks& operator=(const PeerClocks&) = delete;

  // Probes all voters, each at most twenty times a second.
  void ask();
  void on_reply(model::NodeId from, const ReadIndexReply& reply);
  // False if the voter's clock rate differs, or if it has answered but its rate is not yet known.
  [[nodiscard]] bool may_rely_on(model::NodeId voter) const;
  [[nodiscard]] std::vector<PeerClock> status() const;

 private:
  Environment env_;
  NodeClocks own_;
  NodeClocks& clocks_;
  std::string frame_;
};

}  // namespace ostraka::replica
