// I-G5 for the orders of controllers: none is carried out by a node that has heard of a later
// term of the home shard than its sender's, and none for other members than the shard has.
//
// Marks: order_arrived; old_order_refused (of a controller that has a successor);
// order_for_others_refused. Threads: one. Ownership: the world outlives it.
#pragma once

#include "cluster/agent/step_observer.h"

#include <string>

namespace ostraka::sim {

class World;

class StaleCommandChecker final : public cluster::StepObserver {
 public:
  explicit StaleCommandChecker(World& world) : world_(world) {}
  [[nodiscard]] OnEnd on_step(const cluster::ArrivedStep& step) override;

 private:
  // Done, it fails the run with `violation`; refused as stale, it sets `mark`.
  [[nodiscard]] OnEnd must_be_refused(std::string violation, const char* mark);

  World& world_;
};

}  // namespace ostraka::sim
