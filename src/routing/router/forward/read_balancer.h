// Load balancing of follower reads: chooses the replica for the next read according to the
// keyspace's policy, and holds the reads for remote replicas until they are sent.
//
// Threads: one reactor.
#pragma once

#include "base/replica_choice.h"
#include "base/time.h"
#include "model/ids.h"

#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::router {

struct ReadSlot;

class ReadRouting {
 public:
  ReadRouting(base::ChoicePolicy policy, std::uint64_t seed)
      : policy_(policy), choice_(policy, seed) {}

  [[nodiscard]] base::ChoicePolicy policy() const { return policy_; }
  // The replicas are identified by their node.
  void set_replicas(std::vector<base::ReplicaWeight> replicas);
  // None if no replica is available.
  [[nodiscard]] model::NodeId choose(std::uint64_t source, base::Instant now);
  void done(model::NodeId node, base::Duration latency) { choice_.done(node.value(), latency); }
  // The replica failed to answer, and is skipped for a short time.
  void avoid(model::NodeId node, base::Instant now);

  using Waiting = std::pair<model::NodeId, std::vector<ReadSlot*>>;
  void add(model::NodeId node, ReadSlot& slot);
  void remove(const ReadSlot& slot);
  [[nodiscard]] std::vector<Waiting>& waiting() { return waiting_; }

 private:
  struct Avoided {
    std::uint32_t node = 0;
    base::Instant until;
  };

  void refresh();

  base::ChoicePolicy policy_;
  base::ReplicaChoice choice_;
  std::vector<base::ReplicaWeight> replicas_;
  std::vector<Avoided> avoided_;
  std::vector<Waiting> waiting_;  // to be sent at the end of the turn
};

}  // namespace ostraka::router
