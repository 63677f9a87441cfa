// The ID of a change: its place in the stream of a keyspace.
//
// An ID names no shard and no node. It is the change's timestamp and its rank among the changes of
// that timestamp, so every reader computes the same ID. Format: docs/formats/changes.md. Threads:
// values.
#pragma once

#include "codec/txn/mvcc.h"
#include "codec/types/stream.h"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>

namespace ostraka::changes {

// Ranks count from 1, but the last change of a timestamp always has this rank. A consumer that
// resumes after that change therefore needs no row of its timestamp, which may have expired.
inline constexpr std::uint32_t kLastRank = 999'999'999;

struct ChangeId {
  codec::Timestamp timestamp = 0;
  std::uint32_t rank = 0;

  // At or after every change of the timestamp, and before all later changes.
  [[nodiscard]] static constexpr ChangeId end_of(codec::Timestamp timestamp) {
    return {.timestamp = timestamp, .rank = kLastRank};
  }
  // The state after such a change contains no partial transaction.
  [[nodiscard]] constexpr bool ends_timestamp() const { return rank == kLastRank; }
  // The latest timestamp that has no change after this ID.
  [[nodiscard]] constexpr codec::Timestamp finished_timestamp() const {
    return ends_timestamp() ? timestamp : timestamp - 1;
  }
  friend constexpr auto operator<=>(const ChangeId&, const ChangeId&) = default;
};

inline constexpr std::int64_t kChangeIdMsMax = std::int64_t{1} << 52;
// After every change.
inline constexpr ChangeId kChangeIdMax = ChangeId::end_of(codec::last_timestamp_of(kChangeIdMsMax));

// See id_tag.h. Every sequence fits a signed 64-bit integer.
inline constexpr std::uint32_t kIdTagMax = 8'999'999;
inline constexpr std::uint64_t kSequencesPerTag =
    (kLastRank + std::uint64_t{1}) * static_cast<std::uint64_t>(codec::kTimestampsPerMs);

// Nothing if the ID is the start or the end of a millisecond, which any cluster accepts.
[[nodiscard]] constexpr std::optional<std::uint32_t> tag_of(codec::StreamId id) {
  const std::uint64_t tag = id.number / kSequencesPerTag;
  return id.number == 0 || tag > kIdTagMax ? std::nullopt
                                           : std::optional(static_cast<std::uint32_t>(tag));
}

// The form that clients see: the millisecond, and the sum of the tag times 10^12, the microseconds
// times 10^9 and the rank.
[[nodiscard]] constexpr codec::StreamId to_stream_id(ChangeId id, std::uint32_t tag = 0) {
  const auto microseconds = static_cast<std::uint64_t>(id.timestamp % codec::kTimestampsPerMs);
  return {.ms = static_cast<std::uint64_t>(id.timestamp / codec::kTimestampsPerMs),
          .number =
              (tag * kSequencesPerTag) + (microseconds * (kLastRank + std::uint64_t{1})) + id.rank};
}

// The greatest ID that is not after `id`, whatever its tag. Clients may send any pair of numbers.
[[nodiscard]] constexpr ChangeId from_stream_id(codec::StreamId id) {
  constexpr std::uint64_t kRanks = kLastRank + std::uint64_t{1};
  if (id.ms > static_cast<std::uint64_t>(kChangeIdMsMax)) {
    return kChangeIdMax;
  }
  const std::uint64_t number = tag_of(id).has_value() ? id.number % kSequencesPerTag
                                                      : std::min(id.number, kSequencesPerTag - 1);
  return {.timestamp = (static_cast<std::int64_t>(id.ms) * codec::kTimestampsPerMs) +
                       static_cast<std::int64_t>(number / kRanks),
          .rank = static_cast<std::uint32_t>(number % kRanks)};
}

}  // namespace ostraka::changes
