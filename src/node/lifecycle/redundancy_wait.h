// Delays the readiness of a node that has joined by discovery until the cluster has restored the
// votes and replicas that it lacks. Design: docs/design/0049.
//
// An orchestrator takes the next machine away, perhaps with its disk, as soon as this node is
// ready. The wait ends once and for all, and only GET /ready depends on it: clients are served
// meanwhile. Threads: one reactor.
#pragma once

#include "node/lifecycle/node_context.h"
#include "port/executor.h"

#include <memory>
#include <string>

namespace ostraka::node {

class RedundancyWait {
 public:
  explicit RedundancyWait(NodeContext& node);

  // Requires all components.
  void begin();
  void stop() { timer_->disarm(); }
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 private:
  void check();

  NodeContext& node_;
  std::unique_ptr<port::Timer> timer_;
  bool is_waiting_ = false;
  std::string logged_;
};

}  // namespace ostraka::node
