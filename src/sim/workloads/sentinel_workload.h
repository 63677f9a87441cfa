// Workload `sentinel`: a client asks random nodes for the master, and writes to the node they name.
// Requires the option sentinel=1.
//
// A sentinel names only nodes of its own cluster. At the quiet end, all nodes name the leader of
// the meta shard. Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/workloads/client_workload.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class SentinelWorkload final : public ClientWorkload {
 public:
  explicit SentinelWorkload(World& world);

  void start() override { next(); }
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // checked with each reply

 private:
  void next();
  void write_to(const std::string& master);
  // The master's name in a reply; empty if there is none.
  [[nodiscard]] std::string master_in(const Reply& reply);
  void expect_leader(Client& client, const std::string& node, base::Instant deadline);

  Client client_;
  std::string master_;  // that acknowledged the last write
  std::vector<std::unique_ptr<Client>> final_clients_;
};

}  // namespace ostraka::sim::internal
