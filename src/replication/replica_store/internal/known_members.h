// The nodes that this node accepts as cluster members. Its own log is not sufficient for that.
//
// A membership change may never commit, and a node that was down does not know who joined
// meanwhile. The transport is therefore given two kinds of members: those of every configuration
// that may be in force (Protocol::possible_members), and nodes that introduced themselves with an
// id that no committed configuration has assigned yet. Ids are never reused, so a removed member
// cannot return that way.
//
// Threads: none; values only.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "replication/replica_store/store.h"

#include <map>
#include <vector>

namespace ostraka::store {

class KnownMembers {
 public:
  // `possible` covers all shards. `next` is the first id that the applied state has not assigned.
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
