// The planner: one pass over the shards, then new replicas in order of urgency, then balancing.
#include "cluster/placement/internal/balance.h"
#include "cluster/placement/internal/cluster_model.h"
#include "cluster/placement/internal/log_replicas.h"
#include "cluster/placement/internal/merges.h"
#include "cluster/placement/internal/read_replicas.h"
#include "cluster/placement/internal/shard_planner.h"
#include "cluster/placement/placement.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::placement {
namespace {

// The imbalance between two nodes at which balancing starts, and down to which it continues. The
// gap absorbs load fluctuations.
constexpr double kBegin = 0.17;
constexpr double kGoOn = 0.04;

// The number of fruitless node evaluations allowed per plan: tens of milliseconds.
constexpr std::size_t kCandidatesMax = 2'000'000;

constexpr std::size_t kVotersMax = 5;

bool needs_split(const ShardInfo& shard, const model::KeyspaceRecord& keyspace) {
  return shard.split_at.has_value() &&
         (shard.is_hot || (keyspace.split_bytes != 0 && shard.bytes > keyspace.split_bytes));
}

bool is_log_only_learner(const ReplicaInfo& replica) { return replica.log_only && !replica.voter; }

// Requires that all voters of the shard are present.
bool goes_back_to_its_leader(const ShardInfo& shard) {
  if (shard.pinned_leader.is_none() || shard.pinned_leader == shard.leader) {
    return false;
  }
  const auto copy = std::ranges::find(shard.replicas, shard.pinned_leader, &ReplicaInfo::node);
  return copy != shard.replicas.end() && copy->voter && copy->fit;
}

// A merge freezes the right shard first, which stalls its writes. So it begins only when the left
// shard can absorb: the same nodes vote in both, and all of them are current.
bool can_absorb(const ShardInfo& left, const ShardInfo& right) {
  return left.replicas.size() == right.replicas.size() && !left.ordered.has_value() &&
         std::ranges::all_of(left.replicas, [&right](const ReplicaInfo& replica) {
           return replica.voter && replica.caught_up &&
                  std::ranges::find(right.replicas, replica.node, &ReplicaInfo::node) !=
                      right.replicas.end();
         });
}

class Planner {
 public:
  Planner(const ClusterInfo& cluster_info, const Limits& limits)
      : logs_(cluster_info),
        readers_(logs_.rest()),
        cluster_info_(readers_.rest()),
        limits_(limits),
        cluster_(cluster_info_),
        evaluator_(cluster_),
        balance_(cluster_, threshold(), limits.copies_to_node),
        has_step_(cluster_info.shards.size()) {
    if (limits.merge) {
      merging_ = find_merges(cluster_info_, cluster_);
    }
  }

  Plan run() {
    for (std::size_t i = 0; i < cluster_info_.shards.size(); ++i) {
      select_shard(i);
    }
    begin_urgent_repairs();
    begin_manual_moves();
    std::ranges::move(changes_, std::back_inserter(plan_.steps));
    begin_rebalancing_moves();
    change_log_replicas();
    change_read_replicas();
    return std::move(plan_);
  }

 private:
  using Voters = std::array<NodeLoad*, kVotersMax>;

  void select_shard(std::size_t i) {
    const ShardInfo& shard = cluster_info_.shards[i];
    Policy* policy = cluster_.policy_of(shard.keyspace);
    // Only its leader can change a shard, and only one change at a time.
    if (policy == nullptr || shard.changing || !is_led(shard)) {
      return;
    }
    // Its zone was reset before it could vote. It has no data, so the leader would never promote
    // it.
    if (const auto left = std::ranges::find_if(shard.replicas, is_log_only_learner);
        left != shard.replicas.end()) {
      Step step = step_for(shard, StepKind::remove_learner, "its zone needs no log-only replica");
      step.node = left->node;
      change(shard, std::move(step));
      return;
    }
    if (std::optional<Step> step = logs_.step_to_full_replicas(i, *policy, cluster_)) {
      step->shard = shard.id;
      step->configuration = shard.configuration;
      change(shard, *std::move(step));
      return;
    }
    if (shard.ordered.has_value() && obey(i, *policy)) {
      return;
    }
    Voters voters{};
    if (merging_of(i) == Merging::no && is_whole(shard, *policy, voters)) {
      balance_shard(i, *policy, std::span(voters).first(shard.replicas.size()));
      return;
    }
    evaluator_.select_shard(shard, *policy, partner_of(i));
    Verdict verdict = evaluator_.verdict();
    if (verdict.step) {
      change(shard, std::move(*verdict.step));
      return;
    }
    if (verdict.copy) {
      waiting_[static_cast<std::size_t>(*verdict.copy)].push_back(i);
    }
    plan_.balancing = plan_.balancing || verdict.moving;
    if (!verdict.stable) {
      return;
    }
    if (merging_of(i) == Merging::right && !verdict.copy) {
      merge(i);
    } else if (merging_of(i) == Merging::no) {
      balance_shard(i, *policy, evaluator_.voters());
    }
  }

  // Plans the operator's order. Returns false if the shard needs something else first.
  bool obey(std::size_t i, Policy& policy) {
    const ShardInfo& shard = cluster_info_.shards[i];
    evaluator_.select_shard(shard, policy, nullptr);
    std::optional<Verdict> verdict = evaluator_.verdict_on(*shard.ordered);
    if (verdict.has_value() && verdict->step) {
      change(shard, *std::move(verdict->step));
    } else if (verdict.has_value() && verdict->copy) {
      ordered_.push_back(i);
    }
    return verdict.has_value();
  }

  bool is_led(const ShardInfo& shard) {
    return cluster_.at(shard.leader).node->alive &&
           std::ranges::any_of(shard.replicas, [&shard](const ReplicaInfo& replica) {
             return replica.voter && replica.node == shard.leader;
           });
  }

  // Whether the shard has exactly the required replicas, optimally placed. This is the common case.
  bool is_whole(const ShardInfo& shard, Policy& policy, Voters& voters) {
    if (shard.replicas.size() != policy.voters) {
      return false;
    }
    for (const ReplicaInfo& replica : shard.replicas) {
      if (!replica.voter || !replica.caught_up || !cluster_.at(replica.node).accepts_replicas()) {
        return false;
      }
    }
    fill(shard, voters);
    return misplacement(policy, std::span(voters).first(policy.voters)) <=
           cluster_.lowest_misplacement(policy);
  }

  void fill(const ShardInfo& shard, Voters& voters) {
    std::ranges::transform(shard.replicas, voters.begin(), [this](const ReplicaInfo& replica) {
      return &cluster_.at(replica.node);
    });
  }

  void balance_shard(std::size_t i, const Policy& policy, std::span<NodeLoad* const> voters) {
    const ShardInfo& shard = cluster_info_.shards[i];
    if (limits_.split && needs_split(shard, *policy.keyspace)) {
      Step step = step_for(shard, StepKind::split, "it is large or busy");
      step.position = *shard.split_at;
      change(shard, std::move(step));
    } else if (goes_back_to_its_leader(shard)) {
      Step step = step_for(shard, StepKind::transfer, "it is pinned there");
      step.node = shard.pinned_leader;
      change(shard, std::move(step));
    } else if (const NodeLoad* to =
                   shard.leader_in_cooldown
                       ? nullptr
                       : balance_.better_leader(shard, policy, voters, limits_.transfers);
               to != nullptr) {
      if (to->has_unsure_leaders || cluster_.at(shard.leader).has_unsure_leaders) {
        plan_.balancing = plan_.balancing || cluster_info_.balancing;
        return;
      }
      Step step = step_for(shard, StepKind::transfer, "to spread the leaders");
      step.node = to->node->id;
      plan_.balancing = true;
      change(shard, std::move(step), /*balances=*/true);
    } else if (!shard.replicas_in_cooldown) {
      balance_.consider(shard, i, policy, voters);
    }
  }

  // Requires that the replicas of both shards are co-located; their leaders may differ.
  void merge(std::size_t right) {
    const ShardInfo& shard = cluster_info_.shards[right];
    const ShardInfo& left = cluster_info_.shards[right - 1];
    if (left.changing || has_step_[right - 1] || !can_absorb(left, shard)) {
      return;
    }
    if (std::ranges::any_of(left.replicas, &ReplicaInfo::log_only) ||
        std::ranges::any_of(shard.replicas, &ReplicaInfo::log_only)) {
      return;  // LogReplicas makes them full replicas first
    }
    // The leader would refuse the merge, which takes the place of the step that the shard needs.
    if (logs_.is_changing(right - 1) || logs_.is_changing(right)) {
      return;
    }
    // A shard with learners cannot merge. The merged shard gets its read replicas afterwards.
    for (const std::size_t i : {right - 1, right}) {
      if (!readers_.of(i).empty()) {
        Step step = step_for(cluster_info_.shards[i], StepKind::remove_learner, "for a merge");
        step.node = readers_.of(i).front().node;
        change(cluster_info_.shards[i], std::move(step));
      }
    }
    if (has_step_[right - 1] || has_step_[right]) {
      return;
    }
    if (left.leader != shard.leader) {
      const auto leader_successor =
          std::ranges::find(shard.replicas, left.leader, &ReplicaInfo::node);
      if (leader_successor == shard.replicas.end() || !leader_successor->fit) {
        return;
      }
      Step step = step_for(shard, StepKind::transfer, "to be merged with its neighbour");
      step.node = left.leader;
      change(shard, std::move(step));
      return;
    }
    Step step = step_for(left, StepKind::merge, "both are small and quiet");
    step.other = shard.id;
    change(left, std::move(step));
  }

  // Adds a step that copies no data.
  void change(const ShardInfo& shard, Step step, bool balances = false) {
    if (changes_.size() >= limits_.steps) {
      return;
    }
    if (step.kind == StepKind::transfer) {
      NodeLoad& from = cluster_.at(shard.leader);
      NodeLoad& to = cluster_.at(step.node);
      if (std::max(from.transfers, to.transfers) >= limits_.transfers) {
        return;
      }
      ++from.transfers;
      ++to.transfers;
      if (!balances) {
        from.has_unsure_leaders = to.has_unsure_leaders = true;
      }
      cluster_.take(from, leader_amounts(shard));
      cluster_.add(to, leader_amounts(shard));
    }
    if (step.kind == StepKind::change_voters &&
        !logs_.add_voters(index_of(shard), cluster_, step)) {
      return;
    }
    has_step_[index_of(shard)] = true;
    changes_.push_back(std::move(step));
  }

  void begin_urgent_repairs() {
    std::size_t looks = 0;
    for (std::size_t urgency = 0; urgency < kUrgencies; ++urgency) {
      for (const std::size_t i : waiting_[urgency]) {
        const ShardInfo& shard = cluster_info_.shards[i];
        if (looks > kCandidatesMax || !can_send(shard)) {
          continue;
        }
        evaluator_.select_shard(shard, *cluster_.policy_of(shard.keyspace), partner_of(i));
        NodeLoad* to = evaluator_.node_for_new_replica(Urgency(urgency), limits_);
        if (to == nullptr) {
          looks += cluster_.places().size();
        } else {
          begin_replica_copy(shard, *to, evaluator_.reason_of(Urgency(urgency)));
        }
      }
    }
  }

  void begin_manual_moves() {
    for (const std::size_t i : ordered_) {
      const ShardInfo& shard = cluster_info_.shards[i];
      NodeLoad& to = cluster_.at(shard.ordered->to);
      if (can_send(shard) && to.incoming_transfers < limits_.copies_to_node) {
        begin_replica_copy(
            shard, to,
            "an operator moves it from node " + std::to_string(shard.ordered->from.value()));
      }
    }
  }

  void begin_rebalancing_moves() {
    for (const Surplus& surplus : balance_.surplus()) {
      const ShardInfo& shard = cluster_info_.shards[surplus.shard];
      if (!can_send(shard)) {
        continue;
      }
      evaluator_.select_shard(shard, *cluster_.policy_of(shard.keyspace), nullptr);
      NodeLoad* to = evaluator_.replacement_node(*surplus.from, limits_);
      const bool leads = &cluster_.at(shard.leader) == surplus.from;
      const Amounts amounts = replica_amounts(shard, leads);
      // Other steps have been planned since this surplus was found.
      if (to == nullptr || cluster_.gain(*surplus.from, *to, amounts, threshold()) <= 0) {
        continue;
      }
      begin_replica_copy(
          shard, *to,
          "node " + std::to_string(surplus.from->node->id.value()) + " has more than others");
      cluster_.take(*surplus.from, amounts);
      if (leads) {
        cluster_.add(*to, leader_amounts(shard));
      }
      plan_.balancing = true;
    }
  }

  void change_log_replicas() {
    for (std::size_t i = 0; i < cluster_info_.shards.size(); ++i) {
      const ShardInfo& shard = cluster_info_.shards[i];
      const Policy* policy = cluster_.policy_of(shard.keyspace);
      if (policy == nullptr || has_step_[i] || shard.changing || !is_led(shard) ||
          plan_.steps.size() >= limits_.steps) {
        continue;
      }
      if (std::optional<Step> step =
              logs_.next_step(i, *policy, cluster_, merging_of(i) != Merging::no)) {
        step->shard = shard.id;
        step->configuration = shard.configuration;
        plan_.steps.push_back(*std::move(step));
        has_step_[i] = true;
      }
    }
  }

  void change_read_replicas() {
    readers_.count_copies(cluster_);
    for (std::size_t i = 0; i < cluster_info_.shards.size(); ++i) {
      const ShardInfo& shard = cluster_info_.shards[i];
      const Policy* policy = cluster_.policy_of(shard.keyspace);
      if (policy == nullptr || policy->keyspace->read_replicas.empty() || has_step_[i] ||
          shard.changing || !is_led(shard) || merging_of(i) != Merging::no) {
        continue;
      }
      // Without room for another copy, only removals are planned.
      const Limits limits{.copies_to_node = can_send(shard) ? limits_.copies_to_node : 0};
      std::optional<Step> step = readers_.next_step(i, *policy, cluster_, limits);
      if (step.has_value() && step->kind == StepKind::add_learner) {
        begin_replica_copy(shard, cluster_.at(step->node), std::move(step->reason));
      } else if (step.has_value() && plan_.steps.size() < limits_.steps) {
        step->shard = shard.id;
        step->configuration = shard.configuration;
        plan_.steps.push_back(*std::move(step));
      }
    }
  }

  bool can_send(const ShardInfo& shard) {
    return !has_step_[index_of(shard)] && cluster_.replica_copies() < limits_.replica_copies &&
           cluster_.at(shard.leader).outgoing_transfers < limits_.copies_from_node;
  }

  void begin_replica_copy(const ShardInfo& shard, NodeLoad& to, std::string reason) {
    Step step = step_for(shard, StepKind::add_learner, std::move(reason));
    step.node = to.node->id;
    plan_.steps.push_back(std::move(step));
    cluster_.begin_replica_copy(shard, to);
    has_step_[index_of(shard)] = true;
  }

  [[nodiscard]] std::size_t index_of(const ShardInfo& shard) const {
    return static_cast<std::size_t>(&shard - cluster_info_.shards.data());
  }
  [[nodiscard]] double threshold() const { return cluster_info_.balancing ? kGoOn : kBegin; }

  static Step step_for(const ShardInfo& shard, StepKind kind, std::string reason) {
    Step step;
    step.kind = kind;
    step.shard = shard.id;
    step.configuration = shard.configuration;
    step.reason = std::move(reason);
    return step;
  }

  [[nodiscard]] Merging merging_of(std::size_t i) const {
    return merging_.empty() ? Merging::no : merging_[i];
  }
  [[nodiscard]] const ShardInfo* partner_of(std::size_t i) const {
    return merging_of(i) == Merging::right ? &cluster_info_.shards[i - 1] : nullptr;
  }

  LogReplicas logs_;
  ReadReplicas readers_;
  const ClusterInfo& cluster_info_;  // without the replicas that those two plan
  const Limits& limits_;
  Cluster cluster_;
  ShardPlanner evaluator_;
  Balance balance_;
  std::vector<Merging> merging_;  // empty: none
  // Shards that need a replica, by urgency, as indexes into ClusterInfo::shards.
  std::array<std::vector<std::size_t>, kUrgencies> waiting_;
  std::vector<std::size_t> ordered_;  // need a replica for an operator's order
  std::vector<bool> has_step_;        // by shard: at most one step each
  std::vector<Step> changes_;         // steps that copy no data
  Plan plan_;
};

}  // namespace

Plan plan(const ClusterInfo& cluster_info, const Limits& limits) {
  return Planner(cluster_info, limits).run();
}

}  // namespace ostraka::placement
