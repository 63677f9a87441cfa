// Chooses the part of a replica that serves a client's read or a peer's read-index frame. Those
// frames also carry clock readings, offers of quiescence and node promises.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica/clock/peer_clocks.h"
#include "replication/replica/driver/apply_loop.h"
#include "replication/replica/driver/leader_maintenance.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/health/health.h"
#include "replication/replica/log/log_retention.h"
#include "replication/replica/proposals/proposal_queue.h"
#include "replication/replica/quiescence/quiescence.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/reads/reads.h"
#include "replication/replica/reads/stale_reads.h"
#include "replication/replica/replica.h"

namespace ostraka::replica {

class ReadDispatcher {
 public:
  struct Environment {
    model::ShardId shard;
    port::Executor& executor;
    Peers& peers;
    const ReplicaState& state;
    const Health& health;
    Quiescence& quiescence;
    const ApplyLoop& apply_loop;
    ProposalQueue& proposal_queue;
    Reads& reads;
    StaleReads& stale_reads;
    LeaderMaintenance& work;
    PeerClocks& peer_clocks;
    LogRetention& retention;
    ClockFence* fence;       // may be null
    NodePromises* promises;  // may be null
    NodeLeases* leases;      // may be null
  };
  explicit ReadDispatcher(const Environment& environment) : env_(environment) {}

  void read(Read& read) const;
  // Both ignore a malformed frame.
  void on_request(model::NodeId from, base::ByteView body) const;
  void on_reply(model::NodeId from, base::ByteView body) const;

 private:
  void on_promise_request(model::NodeId from, const ReadIndexRequest& request) const;

  Environment env_;
};

}  // namespace ostraka::replica
