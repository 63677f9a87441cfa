// The engine's own vocabulary inside protocol/core's Message and TimerRequest. Message::term is the
// sender's epoch.
#pragma once

#include "protocol/core/event.h"

#include <cstdint>

namespace ostraka::protocol::primary_backup {

enum class MessageKind : std::uint8_t {
  // index, log_term: the entry before `entries`; commit: what is stable. Along a chain, context is
  // the serial of the appointment that it goes by.
  append = 1,
  // Always to the primary. index: durable and equal up to there; hint_index: received up to there.
  // Rejected: index as in the append; hint_index, hint_term: the last place where logs can agree.
  append_ack,
  // Asks for a promise. context: round; stamp: time of sending; commit; hint_index: what the
  // receiver has acknowledged. With kFlagGrant, index is a time that the receiver told.
  heartbeat,
  // The promise. Echoes context and stamp; index and hint_index as in append_ack; log_term: the
  // serial of the appointment that the sender knows; commit: its own time.
  heartbeat_ack,
  // To an heir: the directory has news for it.
  look,
};

// Message::flags.
// append, heartbeat: primaries of this shard answer before their backups have an entry.
inline constexpr std::uint8_t kFlagAhead = 1;
// append, heartbeat: an entry of this epoch is stable, so what the log lacks is lost for good.
inline constexpr std::uint8_t kFlagSettled = 2;
// append: on the disks of all that stand before the receiver in the chain.
inline constexpr std::uint8_t kFlagChain = 4;
// heartbeat: the receiver is the tail, and has a lease.
inline constexpr std::uint8_t kFlagGrant = 8;
// heartbeat_ack: as DiskSpace.
inline constexpr std::uint8_t kFlagDiskFull = 16;
inline constexpr std::uint8_t kFlagUnfit = 32;

inline constexpr TimerId kWatchTimer{1};  // of whoever is not primary
inline constexpr TimerId kHeartbeatTimer{2};
inline constexpr TimerId kTrailingTimer{3};  // entries for peers that no answer waits for

// What an entry counts in max_uncommitted_bytes besides its payload.
inline constexpr std::uint32_t kEntryOverheadBytes = 32;

}  // namespace ostraka::protocol::primary_backup
