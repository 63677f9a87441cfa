#include "cli/bench/workload/load_balancer.h"

#include "base/assert.h"

namespace ostraka::bench::internal {

Balance::Balance(const LoadOptions& options)
    : clients_(options.clients),
      endpoints_(options.endpoints.size()),
      choice_(options.balance.value(), options.seed) {
  for (std::size_t i = 0; i < options.weights.size(); ++i) {
    endpoints_[i].weight = options.weights[i];
  }
}

void Balance::connected(std::size_t endpoint) {
  OSTRAKA_ASSERT(endpoints_[endpoint].connections < clients_, "at most one connection per client");
  if (++endpoints_[endpoint].connections == clients_) {
    update();
  }
}

void Balance::disconnected(std::size_t endpoint) {
  Endpoint& one = endpoints_[endpoint];
  OSTRAKA_ASSERT(one.connections > 0, "more connections closed than were open");
  if (one.connections-- == clients_) {
    ++one.generation;
    update();
  }
}

Balance::Ticket Balance::choose(std::uint64_t client) {
  const std::uint32_t endpoint = choice_.choose(client).value();
  return {.endpoint = endpoint, .generation = endpoints_[endpoint].generation};
}

// The policy forgets an endpoint's requests when the endpoint disconnects, so ignore older tickets.
void Balance::done(Ticket ticket, base::Duration latency) {
  if (ticket.generation == endpoints_[ticket.endpoint].generation) {
    choice_.done(ticket.endpoint, latency);
  }
}

void Balance::update() {
  present_.clear();
  for (std::uint32_t i = 0; i < endpoints_.size(); ++i) {
    if (endpoints_[i].connections == clients_) {
      present_.push_back({.id = i, .weight = endpoints_[i].weight});
    }
  }
  choice_.set_replicas(present_);
}

}  // namespace ostraka::bench::internal
