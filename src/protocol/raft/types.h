// The message kinds, flags, timers and trace records of Raft.
//
// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
// Version)", 2014; Ongaro, "Consensus: Bridging Theory and Practice", 2014 ("the thesis").
#pragma once

#include "base/time.h"
#include "protocol/core/event.h"

#include <cstdint>

namespace ostraka::protocol::raft {

// Message::kind. docs/design/0001 lists the fields that each kind uses.
enum class MessageKind : std::uint8_t {
  pre_vote = 1,   // would you vote for me in term + 1? (thesis 9.6)
  pre_vote_ack,   // echoes context
  vote,           // RequestVote
  vote_ack,       // sent once the vote is durable
  append,         // AppendEntries with its consistency check
  append_ack,     // cumulative; sent once the entries are durable
  heartbeat,      // asks for a promise (lease) and confirms leadership (read rounds)
  heartbeat_ack,  // echoes context and stamp; repeats the cumulative acknowledgement
  timeout_now,    // leadership transfer (thesis 3.10)
  read_request,   // a follower asks the leader for a read index (thesis 6.4)
  read_ack,
};

// Message::flags.
// heartbeat: the leader requests a lease promise; heartbeat_ack: the promise was given.
inline constexpr std::uint8_t kFlagPromise = 1;
// heartbeat_ack: the sender's disk has no room for entries.
inline constexpr std::uint8_t kFlagDiskFull = 4;
// heartbeat_ack: the sender is not fit to lead (DiskSpace::unfit).
inline constexpr std::uint8_t kFlagUnfit = 32;
// heartbeat: the next heartbeat may come kHeartbeatPause later, so timeouts start only then.
// heartbeat_ack: the follower has postponed its timeouts.
inline constexpr std::uint8_t kFlagPause = 8;
// heartbeat: only announces the commit index during a pause, and gets no reply.
inline constexpr std::uint8_t kFlagCommitOnly = 16;
// vote: the leader of term hint_term gave up its lease after round `context` in favour of the
// sender, so promises of that round or earlier are released.
inline constexpr std::uint8_t kFlagTransfer = 2;

// Part of the protocol: both sides assume this length. It is added to the failover time of a paused
// leader whose connections stay open.
inline constexpr base::Duration kHeartbeatPause = base::Duration::seconds(1);

inline constexpr TimerId kElectionTimer{1};
inline constexpr TimerId kHeartbeatTimer{2};
inline constexpr TimerId kDeadlineTimer{3};  // pending reads and transfers
inline constexpr TimerId kTrailingTimer{4};  // entries for peers that no commit waits for

// Added to each entry's payload size when counting against max_uncommitted_bytes.
inline constexpr std::uint32_t kEntryOverheadBytes = 32;

// TraceRecord::kind.
enum class TraceKind : std::uint16_t {
  role = 1,      // role, term, leader
  vote_granted,  // candidate, term
  vote_refused,  // candidate, requested term, 1 = blocked by a promise or a live leader
  pre_vote_granted,
  pre_vote_refused,
  appended,          // first index, last index, term of the last entry
  truncated,         // first index that was truncated
  rejected,          // index of the check, hint index, hint term
  backtracked,       // peer, new next index
  committed,         // index
  configuration,     // index, voters, outgoing voters
  lease_given_up,    // round
  transfer,          // target, 1 = started, 2 = told to campaign, 3 = aborted, 4 = done
  read_round,        // round, number of reads
  snapshot_wanted,   // peer, base
  snapshot_install,  // index, term
  log_lost,          // index acknowledged, last index
  ignored,           // sender, message kind: malformed or impossible
};

}  // namespace ostraka::protocol::raft
