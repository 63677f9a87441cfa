// What a Raft node remembers, grouped by purpose. Plain values; the rules are in the step files.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/append_tokens.h"
#include "protocol/core/effects.h"
#include "protocol/core/election.h"
#include "protocol/core/event.h"
#include "protocol/core/flow/progress.h"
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

  // The rest, like the Progress, belongs to the leader. match < next always.
  base::Instant heard;        // last answer
  base::Instant lease_stamp;  // send time of the newest heartbeat that it promised on
  std::uint64_t round = 0;    // newest heartbeat round that it confirmed
  bool disk_full = false;     // as it said with its newest heartbeat_ack
  bool unfit = false;         // to lead; likewise
};

struct Election {
  base::Duration timeout;  // drawn anew for each period
  base::Instant deadline;  // campaign then
  LazyTimer timer{kElectionTimer};
  base::Instant heard_leader;       // last word of the current leader
  bool leader_unreachable = false;  // connections to it broke since
  std::uint32_t short_rounds = 0;   // left, since it became unreachable
  std::uint64_t campaign = 0;       // numbers pre-vote rounds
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
  base::Instant lease_until;      // never = sole voter; the origin = none
  model::LogIndex first_of_term;  // the no-op that opens the term
  std::uint64_t uncommitted_bytes = 0;
  std::optional<RequestId> change;  // the request behind the configuration in the log
};

}  // namespace ostraka::protocol::raft
