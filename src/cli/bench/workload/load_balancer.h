// Chooses the endpoint for each request when every client is connected to all endpoints. It does no
// I/O.
#pragma once

#include "base/replica_choice.h"
#include "cli/bench/load.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::bench::internal {

class Balance {
 public:
  // A request that was assigned to an endpoint.
  struct Ticket {
    std::uint32_t endpoint = 0;
    std::uint32_t generation = 0;
  };

  // `options` must have a balancing policy.
  explicit Balance(const LoadOptions& options);

  // Report that a client's connection to an endpoint became ready or was lost. Only endpoints that
  // all clients are connected to are chosen, so a choice never has to be undone.
  void connected(std::size_t endpoint);
  void disconnected(std::size_t endpoint);

  [[nodiscard]] bool has_endpoint() const { return !present_.empty(); }
  // Requires has_endpoint().
  [[nodiscard]] Ticket choose(std::uint64_t client);
  // Reports that the request was answered or that its connection broke.
  void done(Ticket ticket, base::Duration latency = {});

 private:
  struct Endpoint {
    std::uint32_t weight = 1;
    std::uint32_t connections = 0;
    std::uint32_t generation = 0;  // incremented each time the endpoint becomes unavailable
  };

  void update();

  std::uint32_t clients_;
  std::vector<Endpoint> endpoints_;
  std::vector<base::ReplicaWeight> present_;
  base::ReplicaChoice choice_;
};

}  // namespace ostraka::bench::internal
