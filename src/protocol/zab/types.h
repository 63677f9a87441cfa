// The message kinds, flags, timers and trace records of ZAB.
//
// Sources: Junqueira, Reed and Serafini, "Zab: High-performance broadcast for primary-backup
// systems", DSN 2011 ("the paper"); Medeiros, "ZooKeeper's atomic broadcast protocol: theory and
// practice", 2012 ("Medeiros").
#pragma once

#include "protocol/core/event.h"

#include <cstdint>

namespace ostraka::protocol::zab {

// Message::kind. docs/design/0001 lists the fields that each kind uses.
enum class MessageKind : std::uint8_t {
  notification = 1,  // fast leader election: the sender's vote, round and state
  follower_info,     // CEPOCH: to the prospective leader, with the sender's accepted epoch
  new_epoch,         // NEWEPOCH: above every accepted epoch of a quorum
  ack_epoch,         // ACK-E: current epoch and last zxid; sent once the epoch is durable
  synchronise,       // DIFF or TRUNC: part of the leader's history
  new_leader,        // NEWLEADER: the end of the history that opens the epoch (with the last part)
  ack_new_leader,    // sent once the history and the current epoch are durable
  up_to_date,        // UPTODATE: a quorum has acknowledged; deliver and serve
  propose,           // PROPOSE, and COMMIT of what came before
  ack,               // cumulative; sent once the entries are durable
  ping,              // requests a lease promise, confirms leadership, commits, invites
  pong,              // echoes context and stamp; repeats the cumulative acknowledgement
  hand_over,         // the leader has given up its epoch in favour of another
  sync,              // a follower asks the leader for a read index
  sync_ack,
};

// Message::flags.
// notification: the sender's state.
inline constexpr std::uint8_t kLooking = 0;
inline constexpr std::uint8_t kFollowing = 1;
inline constexpr std::uint8_t kLeading = 2;
// ping: the leader requests a lease promise; pong: the promise was given.
inline constexpr std::uint8_t kFlagPromise = 1;
// ping: the epoch is established (a quorum acknowledged NEWLEADER); new_epoch: a quorum accepted
// it.
inline constexpr std::uint8_t kFlagEstablished = 2;
// pong: the sender's disk has no room for entries.
inline constexpr std::uint8_t kFlagDiskFull = 4;
// pong: the sender is not fit to lead (DiskSpace::unfit).
inline constexpr std::uint8_t kFlagUnfit = 32;
// ping: the leader has no session with the receiver, which should send follower_info.
inline constexpr std::uint8_t kFlagInvite = 8;

inline constexpr TimerId kElectionTimer{1};   // the leader is silent; the next step of an election
inline constexpr TimerId kHeartbeatTimer{2};  // leader: pings; follower: resends follower_info
inline constexpr TimerId kDeadlineTimer{3};   // pending reads and transfers
inline constexpr TimerId kTrailingTimer{4};   // entries for peers that no commit waits for

// Added to each entry's payload size when counting against max_uncommitted_bytes.
inline constexpr std::uint32_t kEntryOverheadBytes = 32;

// TraceRecord::kind.
enum class TraceKind : std::uint16_t {
  role = 1,          // role, epoch, leader
  vote,              // candidate, round, last index
  decided,           // leader, round
  epoch_proposed,    // epoch
  epoch_accepted,    // epoch, leader
  epoch_refused,     // epoch, leader, 1 = blocked by a promise, 2 = accepted from another leader
  epoch_adopted,     // epoch, last index of the history
  diff,              // peer, first index sent
  trunc,             // peer, first index sent, last index there
  snap,              // peer, base
  established,       // epoch, last index of the initial history
  given_up,          // epoch, why (Reason)
  appended,          // first index, last index, epoch of the last entry
  truncated,         // first index that was truncated
  rejected,          // index of the check, hint index, hint epoch
  backtracked,       // peer, new next index
  committed,         // index
  configuration,     // index, voters, outgoing voters
  transfer,          // target, 1 = started, 2 = handed over, 3 = aborted, 4 = done
  read_round,        // round, number of reads
  snapshot_install,  // index, epoch
  log_lost,          // index acknowledged, last index
  ignored,           // sender, message kind: malformed or impossible
};

// Why a leader gave up its epoch.
enum class Reason : std::uint8_t {
  no_quorum = 1,     // no quorum answered for an election timeout
  no_epoch,          // discovery timed out, or another leader has the epoch
  later_history,     // a follower of the first quorum has a more recent history
  later_epoch,       // a member has accepted a later epoch
  counter_overflow,  // the epoch's last zxid is used
  asked,             // StepDown, transfer, removal
};

}  // namespace ostraka::protocol::zab
