// What operations on streams have in common: ids of entries, from where on somebody reads, flags.
//
// Formats: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

namespace ostraka::codec {

// When an entry was added, in milliseconds since 1970, and a number among those of that moment.
struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t number = 0;
  friend constexpr auto operator<=>(const StreamId&, const StreamId&) = default;
};

inline constexpr std::uint64_t kStreamNumberMax = std::numeric_limits<std::uint64_t>::max();
inline constexpr StreamId kStreamIdMax{.ms = kStreamNumberMax, .number = kStreamNumberMax};
inline constexpr std::size_t kStreamIdBytes = 16;

// The id behind this one, and the one in front of it; none at either end.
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

// Both numbers big-endian, so that the order of the bytes is that of ids.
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
// Requires kStreamIdBytes at least.
[[nodiscard]] inline StreamId decode_stream_id(base::ByteView bytes) {
  StreamId id;
  for (std::size_t i = 0; i < kStreamIdBytes; ++i) {
    std::uint64_t& part = i < kStreamIdBytes / 2 ? id.ms : id.number;
    part = part << 8U | static_cast<unsigned char>(bytes[i]);
  }
  return id;
}
// As clients see it.
[[nodiscard]] inline std::string text_of(StreamId id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.number);
}

// From where on a command reads a stream: a kind, and what belongs to it.
enum class StreamStart : char {
  behind = 'b',   // an id: entries behind it; of a group: those that the consumer has and has not
                  // acknowledged
  newest = '$',   // behind what there is now
  group = 'g',    // what nobody of the group has got; while waiting: and the group's name
  refusal = '!',  // a text: the command is refused with it, unless something else is in the way
};
[[nodiscard]] inline std::string make_stream_start(StreamStart kind, base::ByteView rest = {}) {
  return std::string(1, static_cast<char>(kind)).append(rest);
}

// Of stream_add and stream_trim.
inline constexpr std::uint32_t kStreamIfPresent = 1;         // NOMKSTREAM
inline constexpr std::uint32_t kStreamMakeNumber = 2;        // of the id only `ms` counts
inline constexpr std::uint32_t kStreamTrimLength = 4;        // to `number` entries
inline constexpr std::uint32_t kStreamTrimId = 8;            // to those from the last id in key2 on
inline constexpr std::uint32_t kStreamTrimApproximate = 16;  // by whole hundreds, as Redis does
// Of stream_range.
inline constexpr std::uint32_t kStreamReverse = 1;
// Of stream_set_id.
inline constexpr std::uint32_t kStreamSetAdded = 1;
// Of stream_info.
inline constexpr std::uint32_t kStreamFull = 1;
// Of stream_read and stream_peek; of stream_read_group the first one.
inline constexpr std::uint32_t kStreamNoAck = 1;  // NOACK
inline constexpr std::uint32_t kStreamOfGroup = 2;
// Of stream_refuse: what has to be there, and whether the answer is 0 when it is not.
inline constexpr std::uint32_t kStreamNeeded = 1;
inline constexpr std::uint32_t kStreamGroupNeeded = 2;
inline constexpr std::uint32_t kStreamOrZero = 4;
// Of stream_group_create.
inline constexpr std::uint32_t kStreamMake = 1;  // MKSTREAM
// Of stream_claim and stream_claim_idle.
inline constexpr std::uint32_t kClaimIdsOnly = 1;     // JUSTID
inline constexpr std::uint32_t kClaimForce = 2;       // what nobody has, too
inline constexpr std::uint32_t kClaimIdle = 4;        // expiry_ms: so long ago it was delivered
inline constexpr std::uint32_t kClaimTime = 8;        // expiry_ms: then it was delivered
inline constexpr std::uint32_t kClaimDelivered = 16;  // number2: so often it was delivered

}  // namespace ostraka::codec
