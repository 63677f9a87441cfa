#include "leaderless/requests/quorum.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <algorithm>
#include <iterator>

namespace ostraka::leaderless {
namespace {

std::size_t needed_of(std::size_t owners, router::Copies level, std::size_t usual) {
  switch (level) {
    case router::Copies::one:
      return 1;
    case router::Copies::quorum:
    case router::Copies::local_quorum:
      return owners / 2 + 1;
    case router::Copies::session:
      return std::max(owners / 2 + 1, usual);
    case router::Copies::all:
    case router::Copies::session_all:
      return owners;
    case router::Copies::usual:
      break;
  }
  return usual;
}

}  // namespace

void Quorum::seat(const Owners& owners, std::uint32_t partition, router::Copies level,
                  std::size_t usual, model::NodeId self) {
  seats_.clear();
  groups_ = 0;
  is_sloppy_ = level == router::Copies::usual || level == router::Copies::one;
  const bool has_next = !planted(base::PlantedBug::leaderless_old_owners_only);
  for (Nodes group : {owners.now(partition), has_next ? owners.next(partition) : Nodes()}) {
    std::vector<model::NodeId> near;
    if (level == router::Copies::local_quorum) {
      std::ranges::copy_if(group, std::back_inserter(near), [&](model::NodeId node) {
        return owners.zone_of(node) == owners.zone_of(self);
      });
      group = near;
    }
    if (!group.empty()) {
      seat_group(group, needed_of(group.size(), level, usual));
    }
  }
  if (groups_ == 0) {
    seat_group({}, 1);  // a zone without a copy
  }
}

void Quorum::seat_group(Nodes nodes, std::size_t needed) {
  OSTRAKA_ASSERT(needed > 0, "a quorum of nobody would acknowledge what no replica has");
  seats_.reserve(nodes.size());
  for (const model::NodeId node : nodes) {
    Seat* const known = find(node);
    Seat& seat = known != nullptr ? *known : seats_.emplace_back(Seat{.node = node});
    seat.groups |= static_cast<std::uint8_t>(1U << groups_);
  }
  needed_.at(groups_++) = needed;
}

void Quorum::seat_stand_in(model::NodeId node) {
  OSTRAKA_ASSERT(find(node) == nullptr, "no node counts twice");
  seats_.push_back({.node = node});
}

Seat* Quorum::find(model::NodeId node) {
  const auto at = std::ranges::find(seats_, node, &Seat::node);
  return at == seats_.end() ? nullptr : &*at;
}

bool Quorum::needs_only(const Seat& seat) const {
  return groups_ == 1 && needed_[0] == 1 && seat.groups != 0 && seat.answer != Answer::refused;
}

Standing Quorum::standing() const {
  OSTRAKA_ASSERT(groups_ > 0, "a quorum without owners would count as reached");
  Standing standing;
  for (std::size_t group = 0; group < groups_; ++group) {
    struct Count {
      std::size_t given = 0;
      std::size_t possible = 0;
    } owners, others;
    for (const Seat& seat : seats_) {
      const bool is_owner = ((seat.groups >> group) & 1U) != 0;
      if (is_owner || is_sloppy_) {
        Count& count = is_owner ? owners : others;
        const bool has_given = seat.answer == Answer::given;
        count.given += has_given ? 1 : 0;
        count.possible += has_given || (seat.is_live && seat.answer != Answer::refused) ? 1 : 0;
      }
    }
    const std::size_t needed = needed_.at(group);
    const std::size_t vacant = needed - std::min(needed, owners.possible);
    const std::size_t stand_ins = std::min(vacant, others.given);
    standing.is_reached = standing.is_reached && owners.given + stand_ins >= needed;
    standing.missing = std::max(standing.missing, vacant - std::min(vacant, others.possible));
    if (group == 0 || owners.given < standing.reached.owners) {
      standing.reached = {.owners = static_cast<std::uint8_t>(owners.given),
                          .stand_ins = static_cast<std::uint8_t>(stand_ins)};
    }
  }
  return standing;
}

}  // namespace ostraka::leaderless
