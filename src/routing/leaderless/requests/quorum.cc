#include "routing/leaderless/requests/quorum.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::leaderless {
namespace {

std::size_t needed_of(std::size_t owners, router::ConsistencyLevel level, std::size_t usual) {
  switch (level) {
    case router::ConsistencyLevel::one:
      return 1;
    case router::ConsistencyLevel::quorum:
    case router::ConsistencyLevel::local_quorum:
      return owners / 2 + 1;
    case router::ConsistencyLevel::session:
      return std::max(owners / 2 + 1, usual);
    case router::ConsistencyLevel::all:
    case router::ConsistencyLevel::session_all:
      return owners;
    case router::ConsistencyLevel::usual:
      break;
  }
  return usual;
}

}  // namespace

void Quorum::start_round(const Owners& owners, std::uint32_t partition,
                         router::ConsistencyLevel level, UsualQuorum usual, model::NodeId self) {
  participants_.clear();
  groups_ = 0;
  is_sloppy_ = level == router::ConsistencyLevel::usual || level == router::ConsistencyLevel::one;
  const bool has_next = !planted(base::PlantedBug::leaderless_old_owners_only);
  for (auto [group, quorum] :
       {std::pair(owners.now(partition), usual.now),
        std::pair(has_next ? owners.next(partition) : Nodes(), usual.next)}) {
    std::vector<model::NodeId> near;
    if (level == router::ConsistencyLevel::local_quorum) {
      std::ranges::copy_if(group, std::back_inserter(near), [&](model::NodeId node) {
        return owners.zone_of(node) == owners.zone_of(self);
      });
      group = near;
    }
    if (!group.empty()) {
      add_group(group, needed_of(group.size(), level, quorum));
    }
  }
  if (groups_ == 0) {
    add_group({}, 1);  // a zone without a replica
  }
}

void Quorum::add_group(Nodes nodes, std::size_t needed) {
  OSTRAKA_ASSERT(needed > 0, "an empty quorum would acknowledge a write that no replica has");
  participants_.reserve(nodes.size());
  for (const model::NodeId node : nodes) {
    Participant* const known = find(node);
    Participant& participant =
        known != nullptr ? *known : participants_.emplace_back(Participant{.node = node});
    participant.groups |= static_cast<std::uint8_t>(1U << groups_);
  }
  needed_.at(groups_++) = needed;
}

void Quorum::add_fallback_replica(model::NodeId node) {
  OSTRAKA_ASSERT(find(node) == nullptr, "no node counts twice");
  participants_.push_back({.node = node});
}

Participant* Quorum::find(model::NodeId node) {
  const auto at = std::ranges::find(participants_, node, &Participant::node);
  return at == participants_.end() ? nullptr : &*at;
}

bool Quorum::needs_only(const Participant& participant) const {
  return groups_ == 1 && needed_[0] == 1 && participant.groups != 0 &&
         participant.answer != Answer::refused;
}

QuorumStatus Quorum::status() const {
  OSTRAKA_ASSERT(groups_ > 0, "a quorum without owners would count as reached");
  QuorumStatus status;
  for (std::size_t group = 0; group < groups_; ++group) {
    struct Count {
      std::size_t given = 0;
      std::size_t possible = 0;
    } owners, others;
    for (const Participant& participant : participants_) {
      const bool is_owner = ((participant.groups >> group) & 1U) != 0;
      if (is_owner || is_sloppy_) {
        Count& count = is_owner ? owners : others;
        const bool has_given = participant.answer == Answer::given;
        count.given += has_given ? 1 : 0;
        count.possible +=
            has_given || (participant.is_live && participant.answer != Answer::refused) ? 1 : 0;
      }
    }
    const std::size_t needed = needed_.at(group);
    const std::size_t vacant = needed - std::min(needed, owners.possible);
    const std::size_t fallback_replicas = std::min(vacant, others.given);
    status.is_reached = status.is_reached && owners.given + fallback_replicas >= needed;
    status.missing = std::max(status.missing, vacant - std::min(vacant, others.possible));
    if (group == 0 || owners.given < status.reached.owners) {
      status.reached = {.owners = static_cast<std::uint8_t>(owners.given),
                        .fallback_replicas = static_cast<std::uint8_t>(fallback_replicas)};
    }
  }
  return status;
}

}  // namespace ostraka::leaderless
