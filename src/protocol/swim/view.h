// What one member believes of all of them, and what of it is still news.
//
// A higher incarnation replaces a lower one; within one, a suspicion replaces "alive" and gathers
// its accusers. Suspicions age by this member's own periods, so neither its pause nor its slowness
// runs them out. Threads: a value.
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

  // New ones are alive, with incarnation 0. This member may be among them or not.
  void set_members(std::span<const model::NodeId> members);
  void set_value(std::string value);

  // True: this member was accused, and has refuted it.
  bool hear(const Rumour& rumour, std::vector<Change>& changes);
  // This member's own probe of it has failed.
  void accuse(model::NodeId member, std::vector<Change>& changes);
  void on_period(std::vector<Change>& changes);

  // For a packet to `receiver`: this member's own rumour, what the receiver has to refute, and the
  // news that were told least often.
  [[nodiscard]] std::vector<Rumour> take_updates(model::NodeId receiver);
  // As much of everything as a packet holds, from any place on.
  [[nodiscard]] std::vector<Rumour> all_from(std::size_t place) const;

  // Null: no member.
  [[nodiscard]] const Rumour* find(model::NodeId member) const;
  [[nodiscard]] const Rumour& own() const { return own_; }
  // But for this one.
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
  std::vector<Entry> others_;  // by member
  bool has_updates_ = false;   // false: no entry has a telling left
};

}  // namespace ostraka::protocol::swim
