// The message kinds, flags and timers of primary-backup. Message::term is the sender's epoch.
#pragma once

#include "protocol/core/event.h"

#include <cstdint>

namespace ostraka::protocol::primary_backup {

enum class MessageKind : std::uint8_t {
  // index, log_term: the entry before `entries`; commit: the stable index. In a chain, context is
  // the serial of the configuration that defines the route.
  append = 1,
  // Always sent to the primary. index: durable and matching up to there; hint_index: received up to
  // there. In a rejection, index is that of the append, and hint_index and hint_term are the last
  // position at which the logs can match.
  append_ack,
  // Requests a lease promise. context: round; stamp: send time; commit; hint_index: what the
  // receiver has acknowledged. With kFlagGrant, index is a clock reading that the receiver
  // reported.
  heartbeat,
  // The lease promise. Echoes context and stamp; index and hint_index as in append_ack; log_term:
  // the serial of the sender's configuration; commit: the sender's clock reading.
  heartbeat_ack,
  // Tells the target of a transfer to read the directory.
  look,
};

// Message::flags.
// append, heartbeat: this shard's primaries acknowledge an entry before the backups have it, or an
// earlier primary did.
inline constexpr std::uint8_t kFlagAcksEarly = 1;
// append, heartbeat: an entry of this epoch is stable, so entries not in this log are lost for
// good.
inline constexpr std::uint8_t kFlagEpochStable = 2;
// append: the entries are durable on all of the receiver's predecessors in the chain.
inline constexpr std::uint8_t kFlagChain = 4;
// heartbeat: the receiver is the tail, and has a lease.
inline constexpr std::uint8_t kFlagGrant = 8;
// heartbeat_ack: the fields of DiskSpace.
inline constexpr std::uint8_t kFlagDiskFull = 16;
inline constexpr std::uint8_t kFlagUnfit = 32;

inline constexpr TimerId kWatchTimer{1};  // failure detection on a backup
inline constexpr TimerId kHeartbeatTimer{2};
inline constexpr TimerId kTrailingTimer{3};  // entries for peers that no acknowledgement waits for

// Added to each entry's payload size when counting against max_uncommitted_bytes.
inline constexpr std::uint32_t kEntryOverheadBytes = 32;

}  // namespace ostraka::protocol::primary_backup
