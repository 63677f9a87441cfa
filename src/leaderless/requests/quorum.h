// Who has to answer one round of a read or a write, who has, and whether that is enough.
//
// While a ring changes there are two groups of owners, and each must have its quorum. In a sloppy
// quorum other nodes count, but only in place of owners that cannot answer.
// Threads: a value.
#pragma once

#include "leaderless/membership/owners.h"
#include "model/ids.h"
#include "router/router.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace ostraka::leaderless {

enum class Answer : std::uint8_t { unasked, awaited, given, refused };

struct Participant {
  model::NodeId node;
  std::uint8_t groups = 0;  // a bit for each that it is an owner in
  bool is_live = true;
  Answer answer = Answer::unasked;
  std::uint64_t hash = 0;  // of the record that it has answered with
};

struct QuorumStatus {
  bool is_reached = true;
  // So many more nodes would have to be there.
  std::size_t missing = 0;
  router::QuorumAcks reached = {};  // of the group that has fared worst
};

// What a client with a session gets in the place of `level`: any two such quorums overlap.
[[nodiscard]] inline router::ConsistencyLevel level_in_session(router::ConsistencyLevel level) {
  return level == router::ConsistencyLevel::all ? router::ConsistencyLevel::session_all
                                                : router::ConsistencyLevel::session;
}
[[nodiscard]] inline bool is_of_session(router::ConsistencyLevel level) {
  return level == router::ConsistencyLevel::session ||
         level == router::ConsistencyLevel::session_all;
}

class Quorum {
 public:
  // For a request of `self` at that level; `usual`: the keyspace's quorum for it.
  void participant(const Owners& owners, std::uint32_t partition, router::ConsistencyLevel level,
                   std::size_t usual, model::NodeId self);
  void add_fallback_replica(model::NodeId node);

  [[nodiscard]] bool is_sloppy() const { return is_sloppy_; }
  [[nodiscard]] std::span<Participant> participants() { return participants_; }
  // Null when it has none.
  [[nodiscard]] Participant* find(model::NodeId node);
  // Whether the answer of this node is all that is needed.
  [[nodiscard]] bool needs_only(const Participant& participant) const;
  [[nodiscard]] QuorumStatus status() const;

 private:
  void add_group(Nodes nodes, std::size_t needed);

  std::vector<Participant> participants_;
  std::array<std::size_t, 2> needed_ = {};
  std::size_t groups_ = 0;
  bool is_sloppy_ = false;
};

}  // namespace ostraka::leaderless
