// Load-balancing policies: choose the replica for a request that any replica may serve.
//
// The caller identifies replicas or endpoints by number. The class is deterministic: the same seed
// and the same calls give the same choices. Threads: one.
#pragma once

#include "base/prng.h"
#include "base/time.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace ostraka::base {

enum class ChoicePolicy : std::uint8_t {
  round_robin,                 // each replica in turn
  weighted_round_robin,        // in proportion to the weights, evenly interleaved
  random,                      // uniformly at random
  least_connections,           // the fewest requests in flight from this caller
  weighted_least_connections,  // the fewest requests in flight per unit of weight
  source_hash,                 // a source keeps its replica while that replica is present
  two_by_latency,              // of two random replicas, the lower expected latency
};

struct ReplicaWeight {
  std::uint32_t id = 0;
  std::uint32_t weight = 1;  // 0: chosen only when all weights are 0
};

class ReplicaChoice {
 public:
  ReplicaChoice(ChoicePolicy policy, std::uint64_t seed) : policy_(policy), prng_(seed) {}

  // Replaces the set of replicas. Replicas that remain keep their in-flight counts.
  void set_replicas(std::span<const ReplicaWeight> replicas);
  // The request counts as in flight until done(). Returns nullopt when there is no replica.
  [[nodiscard]] std::optional<std::uint32_t> choose(std::uint64_t source);
  void done(std::uint32_t id) { done(id, Duration()); }
  // `latency` is measured from choose(). Only two_by_latency uses it.
  void done(std::uint32_t id, Duration latency);

 private:
  struct Replica {
    std::uint32_t id = 0;
    std::int64_t weight = 1;
    std::int64_t credit = 0;  // weighted_round_robin: the highest credit is next
    std::int64_t in_flight = 0;
    double latency_ns = 0;  // moving average; 0: no sample yet
  };

  [[nodiscard]] std::size_t next_by_weight();
  [[nodiscard]] std::size_t next_by_load(bool weighted) const;
  [[nodiscard]] std::size_t next_by_source(std::uint64_t source) const;
  [[nodiscard]] std::size_t next_by_latency();
  [[nodiscard]] std::size_t next(std::uint64_t source);

  ChoicePolicy policy_;
  Prng prng_;
  std::vector<Replica> replicas_;  // sorted by id
  std::size_t turn_ = 0;           // the position after the last choice
};

}  // namespace ostraka::base
