// Maintains the voters and the leader of the meta shard while this node leads it: observes the
// members, gets the next change from voter_plan.h and proposes it. Inactive below cluster
// version 4. Design: docs/design/0030. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/log.h"
#include "cluster/membership/member_changes.h"
#include "cluster/membership/voter_plan.h"
#include "cluster/reports/node_liveness.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class VoterController final : public VoterPolicy {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::ClusterRouter& router;
    Log& log;
    model::NodeId self;
    base::Duration dead_after;
    const NodeLiveness& liveness;
  };

  explicit VoterController(const Parts& parts);

  void begin() { tick(); }
  void stop() { timer_->disarm(); }

  [[nodiscard]] bool is_active() const override;
  [[nodiscard]] model::NodeId successor_of(model::NodeId removed,
                                           const std::set<model::NodeId>& silent) const override;
  port::Task<base::Status> pin(model::NodeId voter) override;

 private:
  void tick();
  [[nodiscard]] std::vector<VoterCandidate> candidates(replica::Replica& meta_shard) const;
  void note_readiness(std::vector<VoterCandidate>& members);
  void propose(replica::Replica& meta_shard, const VoterChange& change);

  Parts parts_;
  // Since when each member has been ready, by node and whether it votes.
  std::map<std::pair<model::NodeId, bool>, base::Instant> ready_since_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::cluster
