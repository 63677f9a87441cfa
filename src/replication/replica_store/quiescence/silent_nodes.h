// Tracks unresponsive (silent) nodes, and wakes the quiesced replicas that they affect.
//
// A quiesced replica has no election timer, so failure detection is per pair of nodes. When a node
// goes silent or returns, the affected replicas are queued for waking.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/quiescence/wake_queue.h"

#include <map>
#include <memory>
#include <set>

namespace ostraka::store {

class SilentNodes {
 public:
  SilentNodes(Context& context, WakeQueue& wake_queue);

  // The connection broke. With `refused`, the process is gone; otherwise the node gets time to
  // reconnect.
  void on_disconnected(model::NodeId node, bool refused);
  void on_silent(model::NodeId node);
  void on_heard(model::NodeId node);
  [[nodiscard]] bool is_silent(model::NodeId node) const { return silent_.contains(node); }
  void stop();

 private:
  void tick();
  void arm();
  void gather(model::NodeId node);

  Context& context_;
  WakeQueue& wake_queue_;
  std::set<model::NodeId> silent_;
  std::map<model::NodeId, base::Instant> broken_;  // when each counts as silent
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::store
