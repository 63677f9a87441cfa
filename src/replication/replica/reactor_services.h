// What the replicas on one reactor share.
//
// Threads: that reactor. Ownership: outlives the replicas.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/clock/node_clocks.h"
#include "replication/replica/listener.h"
#include "replication/replica/options.h"
#include "replication/replica/proposals/group_commit.h"
#include "replication/replica/quiescence/active_shards.h"
#include "replication/replica/quiescence/node_leases.h"
#include "replication/replica/reads/read_index_frame.h"

#include <cstdint>
#include <vector>

namespace ostraka::replica {

class ReactorServices {
 public:
  struct Environment {
    model::NodeId self;
    port::Executor& executor;
    Peers& peers;
    const std::vector<model::Member>& members;
    const Options& options;
    const protocol::Settings& protocol;
    base::Duration clock_offset_max;
  };
  explicit ReactorServices(const Environment& environment);

  // The services send their probes through the meta shard. On a reactor without that shard, the
  // replies must be passed in here.
  void on_probe_reply(model::NodeId from, const ReadIndexReply& reply);
  void stop();

  NodeClocks clocks;
  ActiveShards unquiesced;
  GroupCommit group_commit;
  NodeLeases leases;
  ClockFence fence;

 private:
  port::Executor& executor_;
  std::int64_t clock_difference_per_mille_;
};

}  // namespace ostraka::replica
