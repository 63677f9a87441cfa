// Workload `selects`: clients pipeline SELECT and a write on a new connection, as client libraries
// do. Whatever SELECT returns, the write must never reach database 0.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class SelectWorkload final : public ClientWorkload {
 public:
  SelectWorkload(World& world, std::uint32_t database);

  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // checked by the final read

 private:
  void next(Client& client);
  void write(Client& client);

  std::uint32_t database_;
  std::vector<std::unique_ptr<Client>> clients_;  // one for each node
};

}  // namespace ostraka::sim::internal
