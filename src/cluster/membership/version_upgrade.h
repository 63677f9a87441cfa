// The cluster version: raised by the leader when every member has announced that it knows a higher
// one, and told to the transport, which refuses older programs from then on.
// docs/design/0008-cluster-version.md.
//
// Threads: the node's reactor.
#pragma once

#include "base/time.h"
#include "cluster/log.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "peer/transport.h"
#include "port/executor.h"
#include "replica/replica.h"

#include <map>
#include <optional>
#include <span>

namespace ostraka::cluster {

// The highest version that every member, learners included, knows; none while one of them is not
// connected: what it knew before may not hold for the program that comes back.
[[nodiscard]] model::ClusterVersion supported_by_all(
    const model::Configuration& members, model::NodeId self, model::ClusterVersion supported_here,
    std::span<const peer::PeerConnectionStatus> peers);

class ClusterVersionUpgrade {
 public:
  struct Parts {
    port::Executor& executor;
    peer::Transport& transport;
    Log& log;
    model::NodeId self;
    model::ClusterVersion supported_here;
    model::ClusterVersion bootstrap_version;  // the cluster, by this node's disk; none: not known
    // Since every member knows the next version, in this leadership; none: never.
    std::optional<base::Duration> wait_timeout;
  };
  explicit ClusterVersionUpgrade(const Parts& parts) : parts_(parts) {}

  // Now and then, on every node.
  void tick(replica::Replica& replica);
  // A member has connected: what it announces is remembered.
  void hear(const model::Configuration& members);
  // A cluster that begins now is raised to this by its first leader, before any command: its
  // members began it with programs that know it, so that one of them may be away by then. None: one
  // has not been heard yet, or this node did not begin the cluster.
  [[nodiscard]] model::ClusterVersion expected_version() const { return expected_version_; }

 private:
  void announce(model::ClusterVersion version);
  void await(model::ClusterVersion next);

  Parts parts_;
  model::ClusterVersion active_version_ = model::kClusterVersionFirst;
  model::ClusterVersion next_;  // what all know; none: nothing above the present one
  base::Instant due_;
  std::map<model::NodeId, model::ClusterVersion> heard_;
  model::ClusterVersion expected_version_;
};

}  // namespace ostraka::cluster
