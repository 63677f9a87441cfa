// Which copy of a shard gets the next read that any of them may answer, by the policy of its
// keyspace; and those that were given to another node's copy, until they are sent.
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
  // By node.
  void set_replicas(std::vector<base::ReplicaWeight> replicas);
  // None: nobody can be asked now.
  [[nodiscard]] model::NodeId choose(std::uint64_t source, base::Instant now);
  void done(model::NodeId node, base::Duration latency) { choice_.done(node.value(), latency); }
  // It could not answer: others are asked for a moment.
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
