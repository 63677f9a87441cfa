// Whom a node takes for a member of its cluster: its own log is not the last word.
//
// An entry that changes the membership may never be agreed on, and a node that was away has not
// heard of those who came meanwhile. So two kinds of members are told to the transport: those of
// every configuration that may be in force (Protocol::possible_members), and those that have
// introduced themselves under an identifier that no agreed configuration has given away yet.
// Identifiers are never given twice, so a member that was removed cannot come back that way.
//
// Values; no threads.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "store/store.h"

#include <map>
#include <vector>

namespace ostraka::store {

class KnownMembers {
 public:
  // `possible`: of all shards. `next`: identifiers from here on are free by what was applied.
  void set_known(std::vector<model::Member> possible, model::NodeId next);
  [[nodiscard]] MemberStanding introduce(const model::Member& node);
  // Sorted by id.
  [[nodiscard]] std::vector<model::Member> all() const;

 private:
  std::map<model::NodeId, model::Member> possible_;
  std::map<model::NodeId, model::Member> introduced_;
  model::NodeId next_;
};

}  // namespace ostraka::store
