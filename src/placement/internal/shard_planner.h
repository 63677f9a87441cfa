// What one shard needs next, whatever the others need.
//
// Copies come first, then the change of voters, then those that are no longer needed go. Nothing is
// remembered from one plan to the next: what a step was meant for is seen from what is there.
//
// Threads: none. Ownership: the cluster and what is looked at outlive their use here.
#pragma once

#include "placement/cluster_info.h"
#include "placement/internal/cluster_model.h"
#include "placement/placement.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::placement {

// Why a shard needs another copy; the first is served first.
enum class Urgency : std::uint8_t {
  last_majority,  // copies are lost, and with one more the shard stands still
  lost,
  fewer,  // than its keyspace wants
  draining,
  misplaced,
};
inline constexpr std::size_t kUrgencies = 5;

struct Verdict {
  std::optional<Step> step;     // can be carried out now
  std::optional<Urgency> copy;  // without a step: needs one more copy
  // All voters are there and nothing is under way: it may be moved for the sake of others.
  bool stable = false;
  // It gets one copy more than it needs, so that another one can go. The sums count that as done.
  bool moving = false;
};

class ShardPlanner {
 public:
  explicit ShardPlanner(Cluster& cluster) : cluster_(cluster) {}

  // `partner`: the left neighbour that it shall be merged with; its replicas have to go there.
  void select_shard(const ShardInfo& shard, Policy& policy, const ShardInfo* partner);
  [[nodiscard]] Verdict verdict();
  // The next step of an operator's order, by the same rules. Nothing while the shard misses another
  // copy, which comes first, or when the order is done or cannot be.
  [[nodiscard]] std::optional<Verdict> verdict_on(const ReplicaMove& move);
  // Where its next copy shall be. Null when there is no place for it, or the best ones have enough
  // under way.
  [[nodiscard]] NodeLoad* node_for_new_replica(Urgency urgency, const Limits& limits);
  // The same for one that takes the place of the copy at `from`, in no worse a place.
  [[nodiscard]] NodeLoad* replacement_node(const NodeLoad& from, const Limits& limits);

  [[nodiscard]] const NodeLoads& voters() const { return voters_; }
  // "node 2 is lost"
  [[nodiscard]] std::string reason_of(Urgency urgency) const;

 private:
  struct ReplicaSlot {
    NodeLoad* place = nullptr;
    bool voter = false;
    bool caught_up = false;
    bool fit = true;
    [[nodiscard]] bool is_ready() const { return caught_up && place->accepts_replicas(); }
  };
  // Copies that are there, to which one more comes.
  struct Base {
    NodeLoads replicas;
    Misplacement score = 0;
  };

  [[nodiscard]] std::size_t voters_wanted() const;
  [[nodiscard]] std::size_t staying() const;
  [[nodiscard]] bool is_interrupted(std::size_t wanted) const;
  [[nodiscard]] std::vector<ReplicaSlot> next_voters(std::size_t wanted) const;
  [[nodiscard]] std::vector<ReplicaSlot> best_of(std::vector<ReplicaSlot> slots,
                                                 std::size_t count) const;
  [[nodiscard]] std::size_t worst_of(const std::vector<ReplicaSlot>& slots) const;
  [[nodiscard]] double fullness(const ReplicaSlot& slot) const;
  [[nodiscard]] NodeLoad* leader_successor(const std::vector<ReplicaSlot>& slots) const;
  [[nodiscard]] std::optional<Step> change_to(const std::vector<ReplicaSlot>& next) const;
  [[nodiscard]] const ReplicaSlot* useless_learner(std::size_t wanted) const;
  void evaluate_replicas(std::size_t wanted, Verdict& verdict);
  void count_as_done(std::vector<ReplicaSlot> slots);
  [[nodiscard]] bool follows_partner() const;
  [[nodiscard]] bool is_misplaced();
  [[nodiscard]] Misplacement score(const NodeLoads& replicas) const;
  [[nodiscard]] Misplacement outside_partner(const NodeLoad& place) const;
  // `patient`: null also when an emptier one is busy.
  [[nodiscard]] NodeLoad* find_node(const std::vector<Base>& bases, Misplacement below,
                                    const Limits& limits, bool patient) const;
  [[nodiscard]] Step step(StepKind kind, model::NodeId node, std::string reason) const;

  Cluster& cluster_;
  const ShardInfo* shard_ = nullptr;
  Policy* policy_ = nullptr;
  const ShardInfo* partner_ = nullptr;
  NodeLoad* leader_ = nullptr;
  std::vector<ReplicaSlot> slots_;  // voters first
  NodeLoads voters_;
};

}  // namespace ostraka::placement
