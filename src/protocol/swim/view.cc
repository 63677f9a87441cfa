#include "protocol/swim/view.h"

#include "base/assert.h"
#include "protocol/swim/wire.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <tuple>
#include <utility>

namespace ostraka::protocol::swim {
namespace {

constexpr auto kMemberOf = [](const auto& entry) { return entry.believed.member; };

// True if an accuser was added.
bool add_accusers(Rumour& believed, std::span<const model::NodeId> accusers) {
  const std::size_t before = believed.accusers.size();
  for (const model::NodeId accuser : accusers) {
    if (believed.accusers.size() < kAccusersMax &&
        std::ranges::find(believed.accusers, accuser) == believed.accusers.end()) {
      believed.accusers.push_back(accuser);
    }
  }
  return believed.accusers.size() > before;
}

}  // namespace

View::View(model::NodeId self, std::uint64_t incarnation, const Options& options)
    : options_(options),
      own_{.member = self,
           .incarnation = std::clamp<std::uint64_t>(incarnation, 1, kIncarnationMax)} {}

void View::set_members(std::span<const model::NodeId> members) {
  std::vector<Entry> others;
  for (const model::NodeId member : members) {
    if (member != own_.member) {
      const Entry* const known = entry_of(member);
      others.push_back(known != nullptr ? *known : Entry{.believed = {.member = member}});
    }
  }
  std::ranges::sort(others, {}, kMemberOf);
  others_ = std::move(others);
}

void View::set_value(std::string value) {
  OSTRAKA_ASSERT(value.size() <= kValueBytesMax, "a member's value is small");
  if (value != own_.value) {
    own_.value = std::move(value);
    raise_above(own_.incarnation);
  }
}

void View::raise_above(std::uint64_t incarnation) {
  own_.incarnation = std::min(incarnation + 1, kIncarnationMax);
}

View::Entry* View::entry_of(model::NodeId member) {
  const auto at = std::ranges::lower_bound(others_, member, {}, kMemberOf);
  return at != others_.end() && at->believed.member == member ? &*at : nullptr;
}

const Rumour* View::find(model::NodeId member) const {
  if (member == own_.member) {
    return &own_;
  }
  const auto at = std::ranges::lower_bound(others_, member, {}, kMemberOf);
  return at != others_.end() && at->believed.member == member ? &at->believed : nullptr;
}

std::vector<model::NodeId> View::members_in(State state) const {
  std::vector<model::NodeId> members;
  for (const Entry& entry : others_) {
    if (entry.believed.state == state) {
      members.push_back(entry.believed.member);
    }
  }
  return members;
}

void View::spread(Entry& entry) {
  const auto bits = static_cast<unsigned>(std::bit_width(others_.size() + 1));
  entry.retransmits_left = options_.retransmissions * bits;
  has_updates_ = true;
}

// A rumour about this member that is wrong but not older is an accusation, or predates a restart.
bool View::hear_of_self(const Rumour& rumour) {
  if (rumour.incarnation < own_.incarnation || rumour == own_) {
    return false;
  }
  raise_above(rumour.incarnation);
  return rumour.state != State::alive;
}

bool View::hear(const Rumour& rumour, std::vector<Change>& changes) {
  if (rumour.member == own_.member) {
    return hear_of_self(rumour);
  }
  Entry* const entry = entry_of(rumour.member);
  if (entry == nullptr) {
    return false;
  }
  Rumour& believed = entry->believed;
  if (rumour.incarnation < believed.incarnation) {
    spread(*entry);  // the sender is out of date; the next packet corrects it
    return false;
  }
  const State before = believed.state;
  bool has_new_value = false;
  if (rumour.incarnation > believed.incarnation) {
    has_new_value = rumour.value != believed.value;
    *entry = {.believed = {.member = rumour.member,
                           .incarnation = rumour.incarnation,
                           .value = rumour.value}};
    spread(*entry);
  }
  if (add_accusers(believed, rumour.accusers) ||
      believed.accusers.size() > rumour.accusers.size()) {
    spread(*entry);
  }
  // Another member's verdict may stem from a partition or predate a restart, so the accused member
  // gets time to refute it here too.
  entry->is_dead_elsewhere = entry->is_dead_elsewhere || rumour.state == State::dead;
  believed.state = std::max(believed.state, std::min(rumour.state, State::suspect));
  if (believed.state != before || has_new_value) {
    changes.push_back({believed.member, believed.state});
  }
  return false;
}

void View::accuse(model::NodeId member, std::vector<Change>& changes) {
  if (const Rumour* const believed = find(member)) {
    Rumour accusation = *believed;
    accusation.state = State::suspect;
    accusation.accusers = {own_.member};
    hear(accusation, changes);
  }
}

double View::periods_confirmed() const {
  const auto members = static_cast<double>(others_.size() + 1);
  return options_.suspicion_periods * std::max(1.0, std::log10(members));
}

// The first confirmation shortens it most (Lifeguard, "local health aware suspicion").
double View::periods_to_live(const Entry& entry) const {
  const double least = periods_confirmed();
  const std::size_t possible = std::min(kAccusersMax, others_.size());
  const std::size_t accusers = entry.believed.accusers.size();
  if (entry.is_dead_elsewhere || accusers >= possible) {
    return least;
  }
  const double most = least * options_.suspicion_stretch;
  return most - (most - least) * std::log(static_cast<double>(accusers)) /
                    std::log(static_cast<double>(possible));
}

void View::on_period(std::vector<Change>& changes) {
  for (Entry& entry : others_) {
    if (entry.believed.state != State::suspect) {
      continue;
    }
    ++entry.periods_suspected;
    if (entry.periods_suspected > periods_to_live(entry)) {
      entry.believed.state = State::dead;
      changes.push_back({entry.believed.member, State::dead});
    }
    // This member may have missed a refutation. Any member that has it will reply with it.
    if (entry.periods_suspected > periods_confirmed() / 2) {
      spread(entry);
    }
  }
}

std::vector<Rumour> View::take_updates(model::NodeId receiver) {
  Entry* const accused = entry_of(receiver);
  if (accused != nullptr && accused->believed.state != State::alive) {
    accused->retransmits_left = std::max(accused->retransmits_left, 1U);
    has_updates_ = true;
  }
  std::vector<Rumour> rumours{own_};
  if (!has_updates_) {
    return rumours;
  }
  std::vector<Entry*> updates;
  for (Entry& entry : others_) {
    if (entry.retransmits_left > 0) {
      updates.push_back(&entry);
    }
  }
  has_updates_ = !updates.empty();
  std::ranges::sort(updates, std::greater(), [accused](const Entry* entry) {
    return std::tuple(entry == accused, entry->retransmits_left, entry->believed.member);
  });
  rumours.reserve(1 + updates.size());
  std::size_t bytes = 0;
  for (Entry* const entry : updates) {
    bytes += bytes_of(entry->believed);
    if (bytes > options_.rumour_bytes && rumours.size() > 1) {
      break;
    }
    --entry->retransmits_left;
    rumours.push_back(entry->believed);
  }
  return rumours;
}

std::vector<Rumour> View::all_from(std::size_t place) const {
  std::vector<Rumour> rumours{own_};
  std::size_t bytes = kHeadBytes + bytes_of(own_);
  for (std::size_t i = 0; i < others_.size(); ++i) {
    const Rumour& believed = others_[(place % others_.size() + i) % others_.size()].believed;
    bytes += bytes_of(believed);
    if (bytes > kPacketBytesMax) {
      break;
    }
    rumours.push_back(believed);
  }
  return rumours;
}

}  // namespace ostraka::protocol::swim
