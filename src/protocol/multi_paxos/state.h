// The state of a Multi-Paxos node, grouped by purpose. Plain values; the logic is in step_*.cc.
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
#include "protocol/core/ring.h"
#include "protocol/multi_paxos/types.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::protocol::multi_paxos {

enum class Answer : std::uint8_t { open, granted, refused };

// The voter set whose quorum decides. Both sets are known until a change takes effect.
enum class Electorate : std::uint8_t { incoming, outgoing, both };

enum class Phase : std::uint8_t { one, two };

struct SlotRange {
  model::LogIndex first;
  model::LogIndex last;
};

// One member of the configuration in use, this node included.
struct Peer : Progress {
  model::NodeId id;
  bool incoming = false;         // in `voters`
  bool outgoing = false;         // in `voters_outgoing`
  Answer answer = Answer::open;  // reply to pre_prepare; `refused` also for prepare

  // Phase 1 at this node's ballot.
  bool promised = false;        // its report is complete
  model::LogIndex report_next;  // the first slot that it has not reported

  // The remaining fields and the Progress are leader state. Every slot up to `match` is durable on
  // the peer at this ballot, or chosen; `received` has no gap.
  std::uint64_t probe_number = 0;    // number of the newest probe or query; 0 = answered
  std::vector<SlotRange> beyond;     // sorted; accepted beyond a gap after `match`
  std::uint64_t received_round = 0;  // newest heartbeat round when it reported `received`
  base::Instant heard;               // time of its last reply
  base::Instant lease_stamp;         // send time of the heartbeat with its newest promise
  std::uint64_t round = 0;           // newest heartbeat round that it confirmed
  model::LogIndex applied;           // from its newest heartbeat_ack
  bool disk_full = false;            // likewise
  bool unfit = false;                // unfit to lead; likewise
};

struct Election {
  base::Duration timeout;  // drawn again for each period
  base::Instant deadline;  // when to campaign
  LazyTimer timer{kElectionTimer};
  base::Instant heard_leader;       // last message from the current leader
  base::Instant heard_candidate;    // last phase 1 activity; zero = none
  bool leader_unreachable = false;  // connections to the leader broke since then
  std::uint32_t short_rounds = 0;   // short election rounds left for an unreachable leader
  std::uint64_t campaign = 0;       // number of the pre_prepare round
  model::LogIndex learned;          // candidate: the chosen prefix, according to the reports
  AppendToken recorded;             // the write that makes the adopted values durable
  model::Term best;                 // the highest ballot reported (planted bug only)
};

// The lowest slot among the writes in flight up to this token.
struct PendingLow {
  AppendToken token;
  model::LogIndex low;
};

struct Durability {
  AppendTokens writes;
  AppendToken hard_state;    // the write that carries the promised ballot
  Ring<PendingLow> lows;     // tokens and slots increase; the front is the lowest slot not durable
  model::LogIndex step_low;  // of the append being built; none = no entries yet
  bool ack_owed = false;     // follower: an acknowledgement waits for a write
};

// Follower: how much of the leader's log has arrived at this ballot since the last restart.
struct Stream {
  bool heard = false;      // the leader has sent slots or a query
  model::LogIndex prefix;  // every slot up to here is accepted at its ballot, or chosen
  model::LogIndex chosen;  // the leader's chosen prefix, as far as its accepts show it
};

struct Leading {
  std::uint64_t round = 0;        // newest heartbeat round
  std::uint64_t lease_floor = 0;  // promises of rounds up to here do not count
  base::Instant lease_until;      // never = needs no other node; zero = no lease
  model::LogIndex proposed;       // every slot up to here is proposed at this ballot, or chosen
  model::LogIndex inherited;      // slots up to here may have been chosen under earlier leaders
  model::LogIndex beyond;         // the last slot traced as chosen beyond a gap
  std::uint64_t uncommitted_bytes = 0;
  std::optional<RequestId> change;  // the request for the pending configuration change
  RemovedPeers removed;
};

// The newest configuration that is chosen.
struct Chosen {
  model::LogIndex index;  // its slot, or a later slot if that is unknown
  bool exact = false;
  std::shared_ptr<const model::Configuration> configuration;
};

}  // namespace ostraka::protocol::multi_paxos
