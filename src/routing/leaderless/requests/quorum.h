// The quorum of one read or write round: which nodes take part, which have replied, and whether
// that is enough.
//
// During a ring change there are two groups of owners, and each must reach its quorum. In a sloppy
// quorum, fallback replicas count, but only in place of owners that cannot reply. Threads: a value
// type.
#pragma once

#include "model/ids.h"
#include "routing/leaderless/membership/owners.h"
#include "routing/router/router.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace ostraka::leaderless {

enum class Answer : std::uint8_t { unasked, awaited, given, refused };

struct Participant {
  model::NodeId node;
  std::uint8_t groups = 0;  // one bit for each group in which it is an owner
  bool is_live = true;
  Answer answer = Answer::unasked;
  std::uint64_t hash = 0;  // of the record in its reply
};

struct QuorumStatus {
  bool is_reached = true;
  // How many more nodes would have to be available.
  std::size_t missing = 0;
  router::QuorumAcks reached = {};  // for the group with the fewest owner replies
};

// The level that replaces `level` for a client with a session. Any two such quorums overlap.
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
  // Starts a round that `self` coordinates at this level. `usual` is the keyspace's default quorum.
  void start_round(const Owners& owners, std::uint32_t partition, router::ConsistencyLevel level,
                   UsualQuorum usual, model::NodeId self);
  void add_fallback_replica(model::NodeId node);

  [[nodiscard]] bool is_sloppy() const { return is_sloppy_; }
  [[nodiscard]] std::span<Participant> participants() { return participants_; }
  // Null if the node does not take part.
  [[nodiscard]] Participant* find(model::NodeId node);
  // Whether this participant's reply alone completes the quorum.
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
