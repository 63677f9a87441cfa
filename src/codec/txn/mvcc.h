// Moments, and what shards say of the past that they keep.
//
// The operations are as_of, past_status, past_rows, keep_past and fix_moment (op_code.h). Formats:
// docs/formats/command.md; the protocol: docs/design/0018-the-past.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// Microseconds since 1970 by the hybrid clock of a shard: its log time, or more where it has heard
// of a later moment. Every write has one; those of a transaction have the same in all shards.
using Moment = std::int64_t;
inline constexpr Moment kMomentsPerMs = 1000;
// Of a transaction between shards whose clocks are too far apart, and that keep no past.
inline constexpr Moment kTimeless = 1;
// No shard takes over a moment that is further ahead of its own: one wrong clock would spread to
// all of them. Longer than a transaction may take from its first stage to its commit.
inline constexpr Moment kMomentsApartMax = 15'000 * kMomentsPerMs;
// For how long a past may be kept, by policy or for a reader.
inline constexpr std::int64_t kPastMsMax = std::int64_t{30} * 24 * 3600 * 1000;

// All that was written up to the end of this millisecond.
[[nodiscard]] constexpr Moment last_moment_of(std::int64_t ms) {
  return (ms * kMomentsPerMs) + kMomentsPerMs - 1;
}

// keep_past
inline constexpr std::uint32_t kPastPolicy = 1;  // number = for how long from now on; 0: not at all
inline constexpr std::uint32_t kPastAnyDistance = 2;  // closes a moment however far it is ahead
// fix_moment: no moment is fixed, what is kept is only kept for longer.
inline constexpr std::uint32_t kPastRenews = 4;
// commit: a shard that has staged keeps its past, so the transaction must have a moment.
inline constexpr std::uint32_t kNeedsMoment = 8;

struct PastStatus {
  std::string upper = {};    // position at which the next shard begins; empty: there is none
  Moment now = 0;            // no write here has a later one; earlier ones are closed
  Moment since = 0;          // the earliest that can be read; 0: no past is kept
  std::int64_t held_ms = 0;  // for how much longer all from now on is kept for readers
  std::int64_t policy_ms = 0;
};
void write_past_status(const PastStatus& status, ResultWriter& out);
// None when the result is something else.
[[nodiscard]] std::optional<PastStatus> read_past_status(base::ByteView result);

// In the order in which past_rows gives them. Numbers are stored: never re-used.
enum class RowKind : std::uint8_t {
  record = 0,   // of the family `data`, as it was at the moment
  element = 1,  // of the family `history`, the same
  // Of the family `history`, and the same whatever the moment: what was there before a write.
  former_record = 2,
  former_element = 3,
  former_keyspaces = 4,  // of the home shard: which generation each database had
};

// One answer of past_rows: some hundred kilobytes, or one larger row, or none. Rows of one kind
// rise over all answers, whatever becomes of the shards.
struct PastRows {
  RowKind kind = RowKind::record;
  base::ByteView rows = {};  // key and value as the engine has them, each by Writer::bytes()
  // `key` and `key2` of the next question; an empty cursor: that was all.
  base::ByteView position = {};
  base::ByteView cursor = {};
};
void write_past_rows(const PastRows& rows, ResultWriter& out);
// Views point into `result`. None when it is something else.
[[nodiscard]] std::optional<PastRows> read_past_rows(base::ByteView result);

// The answer of fix_moment.
struct FixedMoment {
  Moment moment = 0;  // the same for all operations of the command; 0 with kPastRenews
  Moment since = 0;   // from here on all shards of the keyspace can be read
};
void write_fixed_moment(const FixedMoment& fixed, ResultWriter& out);
[[nodiscard]] std::optional<FixedMoment> read_fixed_moment(base::ByteView result);

// What a failure of one of these operations means to whoever asked. None: it is none of theirs.
[[nodiscard]] std::optional<base::Error> error_of_past(base::ByteView results);

}  // namespace ostraka::codec
