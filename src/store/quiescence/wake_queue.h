// Sleeping replicas that have to wake though nobody uses them: the node has just started, or
// another one was lost or is back.
//
// A bounded number of them is under way at a time. Each takes an election, or a few messages to
// find its leader, and sleeps again; all at once they would take the nodes' whole time, and none
// would come to its end. Those that a client waits for come first. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "store/internal/context.h"

#include <deque>
#include <memory>
#include <vector>

namespace ostraka::store {

class WakeQueue {
 public:
  explicit WakeQueue(Context& context);

  // `node` is the reason, as in Replica::is_woken_by(). When its turn comes, the replica wakes if
  // it still has to.
  void add(model::ShardId shard, model::NodeId node);
  // Somebody waits for it: next turn, whatever is under way.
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
  // False: there is no need any more.
  [[nodiscard]] bool wake(const Waiting& next);

  Context& context_;
  std::vector<model::ShardId> wanted_;
  std::deque<Waiting> waiting_;
  std::vector<Woken> woken_;  // and not known to be at rest
  std::unique_ptr<port::Timer> timer_;
  base::Instant looks_at_ = base::Instant::never();
};

}  // namespace ostraka::store
