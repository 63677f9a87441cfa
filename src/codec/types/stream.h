// What operations on streams share: entry ids, read start positions and flags.
//
// Format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

namespace ostraka::codec {

// The time an entry was added, in ms since 1970, and a sequence number within that millisecond.
struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t number = 0;
  friend constexpr auto operator<=>(const StreamId&, const StreamId&) = default;
};

inline constexpr std::uint64_t kStreamNumberMax = std::numeric_limits<std::uint64_t>::max();
inline constexpr StreamId kStreamIdMax{.ms = kStreamNumberMax, .number = kStreamNumberMax};
inline constexpr std::size_t kStreamIdBytes = 16;

// The next and the previous id; nullopt at either end of the range.
[[nodiscard]] constexpr std::optional<StreamId> next_id(StreamId id) {
  if (id == kStreamIdMax) {
    return std::nullopt;
  }
  return id.number == kStreamNumberMax ? StreamId{.ms = id.ms + 1, .number = 0}
                                       : StreamId{.ms = id.ms, .number = id.number + 1};
}
[[nodiscard]] constexpr std::optional<StreamId> previous_id(StreamId id) {
  if (id == StreamId()) {
    return std::nullopt;
  }
  return id.number == 0 ? StreamId{.ms = id.ms - 1, .number = kStreamNumberMax}
                        : StreamId{.ms = id.ms, .number = id.number - 1};
}

// Both numbers are big-endian, so the bytes sort in id order.
inline void append_stream_id(std::string& out, StreamId id) {
  for (const std::uint64_t part : {id.ms, id.number}) {
    for (unsigned shift = 64; shift > 0; shift -= 8) {
      out.push_back(static_cast<char>((part >> (shift - 8)) & 0xffU));
    }
  }
}
[[nodiscard]] inline std::string encode_stream_id(StreamId id) {
  std::string out;
  append_stream_id(out, id);
  return out;
}
// Requires at least kStreamIdBytes.
[[nodiscard]] inline StreamId decode_stream_id(base::ByteView bytes) {
  StreamId id;
  for (std::size_t i = 0; i < kStreamIdBytes; ++i) {
    std::uint64_t& part = i < kStreamIdBytes / 2 ? id.ms : id.number;
    part = part << 8U | static_cast<unsigned char>(bytes[i]);
  }
  return id;
}
// The form that clients see.
[[nodiscard]] inline std::string text_of(StreamId id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.number);
}

// Where a command starts to read a stream: a kind byte, followed by its argument.
enum class StreamStart : char {
  behind = 'b',   // + id: the entries after it; for a group, the consumer's pending entries
  newest = '$',   // after the current last entry
  group = 'g',    // entries not yet delivered to the group; + the group's name while blocked
  refusal = '!',  // + text: fails with this error, unless another error comes first
};
[[nodiscard]] inline std::string make_stream_start(StreamStart kind, base::ByteView rest = {}) {
  return std::string(1, static_cast<char>(kind)).append(rest);
}

// Flags of stream_add and stream_trim.
inline constexpr std::uint32_t kStreamIfPresent = 1;   // NOMKSTREAM
inline constexpr std::uint32_t kStreamMakeNumber = 2;  // only `ms` of the id is given
inline constexpr std::uint32_t kStreamTrimLength = 4;  // to `number` entries
inline constexpr std::uint32_t kStreamTrimId = 8;      // to the entries from the last id in key2 on
inline constexpr std::uint32_t kStreamTrimApproximate = 16;  // in multiples of 100, like Redis
// Flag of stream_range.
inline constexpr std::uint32_t kStreamReverse = 1;
// Flag of stream_set_id.
inline constexpr std::uint32_t kStreamSetAdded = 1;
// Flag of stream_info.
inline constexpr std::uint32_t kStreamFull = 1;
// Flags of stream_read and stream_peek. The first also applies to stream_read_group.
inline constexpr std::uint32_t kStreamNoAck = 1;  // NOACK
inline constexpr std::uint32_t kStreamOfGroup = 2;
// Flags of stream_refuse: what must exist, and whether the result is 0 if it does not.
inline constexpr std::uint32_t kStreamNeeded = 1;
inline constexpr std::uint32_t kStreamGroupNeeded = 2;
inline constexpr std::uint32_t kStreamOrZero = 4;
// Flag of stream_group_create.
inline constexpr std::uint32_t kStreamMake = 1;  // MKSTREAM
// Flags of stream_claim and stream_claim_idle.
inline constexpr std::uint32_t kClaimIdsOnly = 1;     // JUSTID
inline constexpr std::uint32_t kClaimForce = 2;       // FORCE: also entries that are not pending
inline constexpr std::uint32_t kClaimIdle = 4;        // IDLE: expiry_ms = time since delivery
inline constexpr std::uint32_t kClaimTime = 8;        // TIME: expiry_ms = time of delivery
inline constexpr std::uint32_t kClaimDelivered = 16;  // RETRYCOUNT: number2 = delivery count

}  // namespace ostraka::codec
