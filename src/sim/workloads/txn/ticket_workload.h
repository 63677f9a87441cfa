// Workload `tickets`: all clients pipeline INCR on the same few keys.
//
// No number is returned twice, and each exceeds those that were acknowledged before it was
// requested or earlier in its pipeline. In the end a key has counted every acknowledged INCR, and
// no INCR that failed. Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

class TicketWorkload final : public CrossShardWorkload {
 public:
  TicketWorkload(World& world, CrossShardOptions options)
      : CrossShardWorkload(world, "ticket", std::move(options)), counters_(options_.keys) {}

 private:
  struct Counter {
    std::set<std::int64_t> acknowledged;
    std::int64_t not_failed = 0;  // INCRs that were sent, less those with a definite error

    [[nodiscard]] std::int64_t highest() const {
      return acknowledged.empty() ? 0 : *acknowledged.rbegin();
    }
  };

  void act(std::size_t at) override;
  void read_all(std::size_t at) override;
  // `floor` is the number that the ticket must exceed, and is raised to it.
  void check_ticket(std::size_t place, const Reply& reply, std::int64_t& floor);

  std::vector<Counter> counters_;  // by key
};

}  // namespace ostraka::sim::internal
