// Wakes quiesced replicas that must wake although they are unused: this node has just started, or
// another node failed or returned.
//
// Only a bounded number wake concurrently. Each needs an election, or a few messages to find its
// leader, and then quiesces again. All at once they would saturate the nodes, and no election would
// finish. Replicas that a client waits for go first.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica_store/internal/context.h"

#include <deque>
#include <memory>
#include <vector>

namespace ostraka::store {

class WakeQueue {
 public:
  explicit WakeQueue(Context& context);

  // `node` is the cause, as in Replica::is_woken_by(). When its turn comes, the replica wakes only
  // if it still has to.
  void add(model::ShardId shard, model::NodeId node);
  // A client is waiting: wakes the replica in the next turn, regardless of the limit.
  void add_wanted(model::ShardId shard);
  void stop();

 private:
  struct Waiting {
    model::ShardId shard;
    model::NodeId node;
  };
  struct Woken {
    model::ShardId shard;
    base::Instant at;
  };
  void arm(base::Instant at);
  void look();
  [[nodiscard]] bool is_in_progress(const Woken& woken, base::Instant now);
  // Returns false if the replica no longer needs to wake.
  [[nodiscard]] bool wake(const Waiting& next);

  Context& context_;
  std::vector<model::ShardId> wanted_;
  std::deque<Waiting> waiting_;
  std::vector<Woken> woken_;  // not yet known to have quiesced again
  std::unique_ptr<port::Timer> timer_;
  base::Instant looks_at_ = base::Instant::never();
};

}  // namespace ostraka::store
