// Workload `script`: clients run the operations that a schedule's steps request, on one register
// whose history is checked for linearizability.
//
// read_follower is a read after READONLY 0: served by the node's own replica, but still
// linearizable. A client uses the node named in its latest step.
#pragma once

#include "sim/workloads/recorded_workload.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class ScriptedWorkload final : public RecordedWorkload {
 public:
  ScriptedWorkload(World& world, std::uint32_t clients);
  void start() override {}
  bool order(std::size_t client, OrderKind kind, const std::string& node) override;
  [[nodiscard]] OrderState order_state(std::size_t client) const override;

 private:
  struct Orders {
    std::string node;
    std::uint64_t number = 0;  // identifies the latest request
    OrderState state = OrderState::none;
  };
  std::vector<Orders> orders_;
};

}  // namespace ostraka::sim::internal
