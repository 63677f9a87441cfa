// Which endpoint gets the next request, when every client is connected to each of them. No sockets.
#pragma once

#include "base/replica_choice.h"
#include "bench/load.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::bench::internal {

class Balance {
 public:
  // A request that was given to an endpoint.
  struct Ticket {
    std::uint32_t endpoint = 0;
    std::uint32_t presence = 0;
  };

  // Of options with a policy.
  explicit Balance(const LoadOptions& options);

  // A client's connection to an endpoint serves from now on, or does no longer. Only endpoints that
  // all clients reach are chosen: so a choice never has to be taken back.
  void connected(std::size_t endpoint);
  void disconnected(std::size_t endpoint);

  [[nodiscard]] bool has_endpoint() const { return !present_.empty(); }
  // Requires has_endpoint().
  [[nodiscard]] Ticket choose(std::uint64_t client);
  // It was answered, or its connection broke.
  void done(Ticket ticket, base::Duration latency = {});

 private:
  struct Endpoint {
    std::uint32_t weight = 1;
    std::uint32_t connections = 0;
    std::uint32_t presence = 0;  // how often it has gone
  };

  void update();

  std::uint32_t clients_;
  std::vector<Endpoint> endpoints_;
  std::vector<base::ReplicaWeight> present_;
  base::ReplicaChoice choice_;
};

}  // namespace ostraka::bench::internal
