// One member's view of the group, and the updates that it still has to gossip.
//
// A higher incarnation replaces a lower incarnation. Within an incarnation, a suspicion replaces
// "alive" and accumulates accusers. Suspicions age by this member's own periods, so a local pause
// or slowdown does not expire them. Threads: none; a value type.
#pragma once

#include "model/ids.h"
#include "protocol/swim/types.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::protocol::swim {

class View {
 public:
  View(model::NodeId self, std::uint64_t incarnation, const Options& options);

  // New members start alive, with incarnation 0. The list may include this member.
  void set_members(std::span<const model::NodeId> members);
  void set_value(std::string value);

  // True if this member was accused and has refuted the accusation.
  bool hear(const Rumour& rumour, std::vector<Change>& changes);
  // Records that this member's own probe of `member` failed.
  void accuse(model::NodeId member, std::vector<Change>& changes);
  void on_period(std::vector<Change>& changes);

  // The rumours for a packet to `receiver`: this member's own rumour, any accusation that the
  // receiver must refute, and the least transmitted updates.
  [[nodiscard]] std::vector<Rumour> take_updates(model::NodeId receiver);
  // As much of the view as fits into a packet, starting at any position.
  [[nodiscard]] std::vector<Rumour> all_from(std::size_t place) const;

  // Null for a non-member.
  [[nodiscard]] const Rumour* find(model::NodeId member) const;
  [[nodiscard]] const Rumour& own() const { return own_; }
  // Excludes this member.
  [[nodiscard]] std::vector<model::NodeId> members_in(State state) const;

 private:
  struct Entry {
    Rumour believed;
    unsigned retransmits_left = 0;
    unsigned periods_suspected = 0;
    bool is_dead_elsewhere = false;
  };

  [[nodiscard]] Entry* entry_of(model::NodeId member);
  bool hear_of_self(const Rumour& rumour);
  void raise_above(std::uint64_t incarnation);
  void spread(Entry& entry);
  [[nodiscard]] double periods_confirmed() const;
  [[nodiscard]] double periods_to_live(const Entry& entry) const;

  Options options_;
  Rumour own_;
  std::vector<Entry> others_;  // sorted by member
  bool has_updates_ = false;   // false if no entry has retransmissions left
};

}  // namespace ostraka::protocol::swim
