// The state of a ZAB node, grouped by purpose. Plain values; the logic is in step_*.cc.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/append_tokens.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "protocol/core/flow/progress.h"
#include "protocol/core/flow/removed_peers.h"
#include "protocol/core/lazy_timer.h"
#include "protocol/zab/types.h"

#include <compare>
#include <cstdint>
#include <optional>

namespace ostraka::protocol::zab {

// Medeiros, section 3: phases 0 to 3. From discovery on, leader_ names the leader.
enum class Phase : std::uint8_t { election, discovery, synchronisation, broadcast };

// A proposed leader and the extent of its history. Ordered as in fast leader election: by current
// epoch, then last zxid, then node id.
struct Vote {
  model::Term epoch;
  model::Term log_term;
  model::LogIndex index;
  model::NodeId id;
  friend auto operator<=>(const Vote&, const Vote&) = default;
};

// One member of the configuration in use, this node included.
struct Peer : Progress {
  Peer() { flow = Flow::absent; }

  model::NodeId id;
  bool incoming = false;  // in `voters`
  bool outgoing = false;  // in `voters_outgoing`

  // Election state from its last notification. Cleared with each round.
  std::optional<Vote> vote;  // in this round
  model::NodeId serves;      // the leader that it follows, or itself; none = looking
  // Kept across rounds: how often following this peer failed since this node last had a leader, and
  // until when this node therefore withholds its vote.
  std::uint32_t failures = 0;
  base::Instant suspected_until;

  // The remaining fields and the Progress are leader state. These hold for the whole epoch:
  bool acked = false;    // has accepted the epoch, durably
  bool adopted = false;  // has acknowledged NEWLEADER: history and current epoch are durable
  // These belong to the peer's session, which begins with follower_info:
  bool joined = false;
  bool answered = false;      // acknowledged new_epoch
  bool offered = false;       // new_leader was sent
  bool introduced = false;    // acknowledged new_leader
  std::uint64_t session = 0;  // the follower's session number
  model::Term accepted;       // its accepted epoch, or its last entry's if that is later

  base::Instant heard;        // time of its last reply
  base::Instant lease_stamp;  // send time of the ping with its newest promise
  std::uint64_t round = 0;    // newest ping round that it confirmed
  bool disk_full = false;     // from its newest pong
  bool unfit = false;         // unfit to lead, as last reported
};

// This voter's lease promise: it accepts no other leader's epoch before `until` on its own clock.
// It ends early only if the same leader says that it has given up.
struct Promise {
  base::Instant until;
  model::NodeId leader;  // none if the promise predates a restart
};

struct Election {
  std::uint64_t round = 0;  // the logical clock of fast leader election; 0 = has not looked yet
  Vote vote;
  bool waited = false;  // a non-member has given the members a head start
  base::Instant decide_at = base::Instant::never();  // a quorum agrees; wait for better votes
  base::Instant repeat_at = base::Instant::never();  // when to resend the vote
  base::Duration repeat_after;
  base::Instant deadline;  // follower: when the leader counts as silent
  base::Duration timeout;  // drawn again for each leader
  LazyTimer timer{kElectionTimer};
  base::Instant heard_leader;       // last message from the leader
  bool leader_unreachable = false;  // connections to the leader broke since then
};

struct Durability {
  AppendTokens writes;
  DurableIndex log;
  AppendToken accepted;   // the write that carries the accepted epoch in use
  AppendToken adopted;    // the write that carries the current epoch in use
  bool ack_owed = false;  // follower: an acknowledgement waits for a write
};

// This node as a follower of leader_.
struct Following {
  std::uint64_t session = 0;  // number of the session, echoed by new_epoch
  base::Instant since;        // when it began to follow
  bool introduced = false;    // new_leader arrived in this session
  bool ack_new_leader_owed = false;
  model::LogIndex matched;  // up to here the log equals that of the accepted epoch's leader
};

struct Leading {
  base::Instant began;
  bool chosen = false;          // the epoch is chosen: it is hard_.term
  model::Term former;           // the current epoch of the initial history
  model::LogIndex initial_end;  // last entry of the initial history; valid from synchronisation on
  bool acknowledged = false;    // a quorum has acknowledged NEWLEADER
  bool exhausted = false;       // the counter has reached its limit
  std::uint64_t round = 0;      // newest ping round
  base::Instant lease_until;    // never = sole voter; zero = no lease
  std::uint64_t uncommitted_bytes = 0;
  std::optional<RequestId> change;  // the request for the pending configuration change
  RemovedPeers removed;
};

}  // namespace ostraka::protocol::zab
