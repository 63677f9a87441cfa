// Nodes that nothing is heard of, and the sleeping replicas that have to wake for it.
//
// A replica that sleeps has no timer to miss its leader by: that belongs to pairs of nodes. When
// one is lost, or is back, the replicas that it matters to are told to wake. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "store/internal/context.h"
#include "store/quiescence/wake_queue.h"

#include <map>
#include <memory>
#include <set>

namespace ostraka::store {

class SilentNodes {
 public:
  SilentNodes(Context& context, WakeQueue& wake_queue);

  // The connection broke. `refused`: nobody is there; else it may be back before anybody misses it.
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
  std::map<model::NodeId, base::Instant> broken_;  // silent from then on
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::store
