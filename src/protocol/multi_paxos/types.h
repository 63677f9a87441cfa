// The message kinds, flags, timers, tuning and trace records of Multi-Paxos.
//
// Sources: Lamport, "Paxos Made Simple", 2001 (sections 2.2 and 3); Lamport, "The Part-Time
// Parliament", 1998; van Renesse and Altinbuken, "Paxos Made Moderately Complex", 2015; Howard,
// Malkhi, Spiegelman, "Flexible Paxos", 2016.
#pragma once

#include "model/ids.h"
#include "protocol/core/event.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::protocol::multi_paxos {

// Message::kind. docs/design/0001 lists the fields that each kind uses.
enum class MessageKind : std::uint8_t {
  pre_prepare = 1,  // like Raft's pre-vote: would a higher ballot be promised?
  pre_promise,      // echoes context; hint_term = the highest ballot seen
  prepare,          // phase 1a for all slots from `index` on; also requests the next piece
  promise,          // phase 1b, one piece of the report
  accept,           // phase 2a, or a query; entries of older ballots are already chosen
  accepted,         // phase 2b: cumulative, or a range
  heartbeat,        // asks for a promise (lease) and confirms leadership (read rounds)
  heartbeat_ack,
  timeout_now,   // leadership transfer
  read_request,  // a follower asks the leader for a read index
  read_ack,
};

// Message::flags.
// heartbeat: the leader requests a lease promise; heartbeat_ack: the promise was given.
inline constexpr std::uint8_t kFlagPromise = 1;
// prepare: the leader of ballot hint_term gave up its lease after round `context` in favour of the
// sender, so promises of that round or earlier are released.
inline constexpr std::uint8_t kFlagTransfer = 2;
// heartbeat_ack: the sender's disk has no room for entries.
inline constexpr std::uint8_t kFlagDiskFull = 4;
// heartbeat_ack: the sender is not fit to lead (DiskSpace::unfit).
inline constexpr std::uint8_t kFlagUnfit = 32;
// promise: the report ends with this piece.
inline constexpr std::uint8_t kFlagLast = 8;
// accepted: covers slots index..hint_index, beyond a gap. Without it, all slots up to index.
inline constexpr std::uint8_t kFlagRange = 16;

inline constexpr TimerId kElectionTimer{1};
inline constexpr TimerId kHeartbeatTimer{2};  // also repeats a candidate's prepares
inline constexpr TimerId kDeadlineTimer{3};   // pending reads and transfers
inline constexpr TimerId kTrailingTimer{4};   // entries for peers that no commit waits for

// Bounds that no setting covers.
inline constexpr std::size_t kEntriesPerMessageMax = 4096;
// Added to each entry's payload size when counting against max_uncommitted_bytes.
inline constexpr std::uint32_t kEntryOverheadBytes = 32;
// How many slots beyond the chosen prefix a node stores.
inline constexpr std::uint64_t kSlotsAheadMax = 1U << 16;

// Parameters that must be the same on every member and can never change.
struct Tuning {
  // The quorum sizes of the two phases. 0 = the smallest safe size given the other; both 0 =
  // majorities. A configuration for which they are unsafe is rejected (quorum::is_safe).
  std::uint32_t phase1 = 0;
  std::uint32_t phase2 = 0;
  // A configuration chosen in slot i is in force from slot i + alpha on; fewer than that many slots
  // are open at a time. 2..kSlotsAheadMax / 4.
  std::uint32_t alpha = 4096;
};

// A ballot is round << 16 | node, so it belongs to exactly one proposer.
inline constexpr unsigned kNodeBits = 16;
[[nodiscard]] constexpr model::NodeId proposer_of(model::Term ballot) {
  return model::NodeId{static_cast<std::uint32_t>(ballot.value() & ((1U << kNodeBits) - 1))};
}
[[nodiscard]] constexpr std::uint64_t round_of(model::Term ballot) {
  return ballot.value() >> kNodeBits;
}
[[nodiscard]] constexpr model::Term make_ballot(std::uint64_t round, model::NodeId node) {
  return model::Term{round << kNodeBits | node.value()};
}

// "round.node"
[[nodiscard]] std::string name_of_ballot(std::uint64_t ballot);

// TraceRecord::kind.
enum class TraceKind : std::uint16_t {
  role = 1,          // role, ballot, leader
  promised,          // candidate, ballot
  refused,           // candidate, ballot, 1 = a promise or a live leader, 2 = its log is too short
  pre_promised,      // candidate
  pre_refused,       // candidate
  accepted,          // first slot, last slot, ballot
  adopted,           // slot, ballot of the report, from
  proposed_again,    // slot, 1 = a no-op
  chosen,            // every slot up to here
  chosen_beyond,     // slot chosen beyond a gap
  configuration,     // slot, voters, outgoing voters
  lease_given_up,    // round
  transfer,          // target, 1 = started, 2 = told to campaign, 3 = aborted, 4 = done
  read_round,        // round, number of reads
  snapshot_wanted,   // peer, base
  snapshot_install,  // index, ballot
  log_lost,          // index acknowledged, last slot without a gap before it
  ignored,           // sender, message kind: malformed or impossible
};

}  // namespace ostraka::protocol::multi_paxos
