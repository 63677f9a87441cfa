// Cluster version upgrades (docs/design/0008). The leader raises the version once every member has
// announced support for a higher one. Each node passes the new version to its transport, which then
// rejects older binaries.
//
// Threads: the node's reactor.
#pragma once

#include "base/time.h"
#include "cluster/log.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica/replica.h"

#include <map>
#include <optional>
#include <span>

namespace ostraka::cluster {

// The highest version that all members support, learners included. None while a member is
// disconnected, because it may return with a different binary.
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
    // The version that the cluster was created with, according to this node's disk; none: unknown.
    model::ClusterVersion bootstrap_version;
    // How long all members must have supported the next version under this leader; none: never
    // raise it.
    std::optional<base::Duration> raise_delay;
  };
  explicit ClusterVersionUpgrade(const Parts& parts) : parts_(parts) {}

  // Called periodically on every node.
  void tick(replica::Replica& replica);
  // Records the version that a newly connected member announces.
  void hear(const model::Configuration& members);
  // The version to which the first leader raises a new cluster, before any command. All initial
  // members have announced support for it, so one of them may be down by then. None if a member has
  // not been heard from yet, or this node did not bootstrap the cluster.
  [[nodiscard]] model::ClusterVersion expected_version() const { return expected_version_; }

 private:
  void announce(model::ClusterVersion version);
  void await(model::ClusterVersion next);

  Parts parts_;
  model::ClusterVersion active_version_ = model::kClusterVersionFirst;
  model::ClusterVersion next_;  // supported by all; none: nothing above the current version
  base::Instant due_;
  std::map<model::NodeId, model::ClusterVersion> heard_;
  model::ClusterVersion expected_version_;
};

}  // namespace ostraka::cluster
