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
  // It votes and stores the log, but need not keep the shard's data (docs/design/0060).
  bool is_log_only = false;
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

  [[nodiscard]] bool is_log_only(NodeId node) const {
    for (const auto* members : {&voters, &learners, &voters_outgoing}) {
      for (const Member& member : *members) {
        if (member.id == node) {
          return member.is_log_only;
        }
      }
    }
    return false;
  }

  // Whether log-only voters form a quorum by themselves. The shard then survives the loss of its
  // other replicas only through a checkpoint in its object store.
  [[nodiscard]] bool has_log_only_majority() const {
    for (const auto* members : {&voters, &voters_outgoing}) {
      std::size_t count = 0;
      for (const Member& member : *members) {
        count += member.is_log_only ? 1 : 0;
      }
      if (2 * count > members->size()) {
        return true;
      }
    }
    return false;
  }
};

}  // namespace ostraka::model
