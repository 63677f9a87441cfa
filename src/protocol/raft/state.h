// The state of a Raft node, grouped by purpose. Plain values; the logic is in step_*.cc.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/append_tokens.h"
#include "protocol/core/effects.h"
#include "protocol/core/election.h"
#include "protocol/core/event.h"
#include "protocol/core/flow/progress.h"
#include "protocol/core/flow/removed_peers.h"
#include "protocol/core/lazy_timer.h"
#include "protocol/raft/types.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::protocol::raft {

enum class Ballot : std::uint8_t { open, granted, refused };

// One member of the configuration in use, this node included.
struct Peer : Progress {
  model::NodeId id;
  bool incoming = false;  // in `voters`
  bool outgoing = false;  // in `voters_outgoing`
  Ballot ballot = Ballot::open;

  // The remaining fields and the Progress are leader state. Always match < next.
  base::Instant heard;          // time of its last reply, or the end of its pause if that is later
  base::Instant pause_until;    // it expects no heartbeat before this time
  model::LogIndex commit_sent;  // the highest commit index that it can know from sent messages
  base::Instant lease_stamp;    // send time of the heartbeat with its newest promise
  std::uint64_t round = 0;      // newest heartbeat round that it confirmed
  bool disk_full = false;       // from its newest heartbeat_ack
  bool unfit = false;           // unfit to lead, as last reported
};

struct Election {
  base::Duration timeout;  // drawn again for each period
  base::Instant deadline;  // when to campaign
  LazyTimer timer{kElectionTimer};
  base::Instant heard_leader;       // the leader's last message, or the end of its pause
  bool leader_unreachable = false;  // connections to the leader broke since then
  std::uint32_t short_rounds = 0;   // short election rounds left for an unreachable leader
  std::uint64_t campaign = 0;       // number of the pre-vote round
};

struct Durability {
  AppendTokens writes;
  DurableIndex log;
  AppendToken hard_state;  // the write that carries the term and vote in use
  bool ack_owed = false;   // follower: an acknowledgement waits for a write
};

struct Leading {
  std::uint64_t round = 0;        // newest heartbeat round
  std::uint64_t lease_floor = 0;  // promises of rounds up to here do not count
  std::uint64_t pause_floor = 0;  // nor do the pauses of rounds up to here
  base::Instant lease_until;      // never = sole voter; zero = no lease
  model::LogIndex first_of_term;  // the no-op that opens the term
  std::uint64_t uncommitted_bytes = 0;
  std::optional<RequestId> change;  // the request for the pending configuration change
  RemovedPeers removed;
};

}  // namespace ostraka::protocol::raft
