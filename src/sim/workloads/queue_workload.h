// Queues of jobs: elements that are pushed once and given out once, to clients that wait for them.
//
// Half of the queues are taken from with BLPOP, by one consumer each, who gets them in order. The
// others with BLMOVE, by several at once, into a second list: there nothing at all may be missing.
// An element that BLPOP took may be missing when its node died, or its connection broke, with the
// answer on its way.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct QueueOptions {
  std::uint32_t queues = 4;
  std::uint32_t consumers = 2;  // of a queue with BLMOVE
  std::int64_t think_ms_max = 60;
  std::int64_t timeout_ms = 500;
  // A connection that breaks may not cost an element: for faults that no node dies of.
  bool strict = false;
};

class QueueWorkload final : public ClientWorkload {
 public:
  QueueWorkload(World& world, QueueOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;

 private:
  struct Queue {
    std::string key;
    std::string taken;  // BLMOVE: where they go; else empty
    std::unique_ptr<Client> producer;
    std::vector<std::unique_ptr<Client>> consumers;
    std::uint64_t pushed = 0;
    std::set<std::uint64_t> acknowledged;
    std::vector<std::uint64_t> given;  // to consumers
    std::uint64_t broken = 0;          // times that a consumer got no answer
    bool in_order = true;              // every push and every taking had its answer so far
    std::vector<std::uint64_t> left;   // in the lists at the end
  };

  void push(Queue& queue);
  void take(Queue& queue, std::size_t consumer);
  void on_taken(Queue& queue, std::uint64_t element);
  void read(Queue& queue, const std::string& key);
  void check_queue(const Queue& queue);
  void blame(const Queue& queue, const std::string& what);

  QueueOptions options_;
  std::vector<std::unique_ptr<Queue>> queues_;
  std::string verdict_;
};

}  // namespace ostraka::sim::internal
