// The members of a shard's replication group. Values only.
#pragma once

#include "model/ids.h"

#include <string>
#include <vector>

namespace ostraka::model {

struct Member {
  NodeId id;
  // The admitted incarnation; a different one is a different member. 0 = not yet announced.
  Incarnation incarnation;
  std::string name;          // display name, unique in the cluster
  std::string peer_address;  // HOST:PORT where its peers reach it
  friend bool operator==(const Member&, const Member&) = default;
};

// The voters and learners of a log. If voters_outgoing is not empty, the configuration is joint:
// every decision needs a majority of both voters and voters_outgoing (Raft paper, section 6).
struct Configuration {
  std::vector<Member> voters;           // sorted by id
  std::vector<Member> voters_outgoing;  // sorted by id; empty unless joint
  std::vector<Member> learners;         // sorted by id; receive the log but do not vote
  // Lower identifiers may have belonged to removed members and are never reused. 0 = no member has
  // left.
  NodeId next_id = {};
  friend bool operator==(const Configuration&, const Configuration&) = default;

  [[nodiscard]] bool is_joint() const { return !voters_outgoing.empty(); }
};

}  // namespace ostraka::model
