// The meta shard leader's view of which nodes are alive: its own connections, and those that the
// other nodes report.
//
// A node that only this leader cannot reach is silent, but not absent. It gets no new replicas,
// because it cannot follow the directory, but it keeps its replicas and its vote.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/node_reports.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <map>

namespace ostraka::cluster {

class NodeLiveness {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    const NodeReports& reports;
    model::NodeId self;
  };

  explicit NodeLiveness(const Parts& parts) : parts_(parts) {}

  // Call about once a second while this node leads the meta shard.
  void observe();
  // Call while it does not: a new leader restarts every node's timeout.
  void forget() { seen_.clear(); }

  // How long this node has had no connection to `node`.
  [[nodiscard]] base::Duration silence_of(model::NodeId node) const;
  // How long most of the other nodes have had none either. At most silence_of().
  [[nodiscard]] base::Duration absence_of(model::NodeId node) const;

 private:
  struct Seen {
    base::Instant connected;
    base::Instant reached;
  };

  [[nodiscard]] bool is_reached_by_others(model::NodeId node) const;

  Parts parts_;
  std::map<model::NodeId, Seen> seen_;
};

}  // namespace ostraka::cluster
