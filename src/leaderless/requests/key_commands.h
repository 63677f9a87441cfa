// What an operation on one key answers, and makes of its record.
//
// Threads: pure functions.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "leaderless/record.h"
#include "model/replication.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// A record travels and is merged as a whole.
inline constexpr std::size_t kValueBytesMax = 4U << 20;
// A write that would leave more, or more bytes of them, is refused.
inline constexpr std::size_t kSiblingsMax = 64;
inline constexpr std::size_t kSiblingBytesMax = 16U << 20;
// A context that would bring a record to more actors is refused.
inline constexpr std::size_t kActorsMax = 1'024;

struct Writing {
  Dot dot;  // above Record::highest_timestamp(); of writes only
  std::int64_t now_ms = 0;
  model::ConflictRule rule = model::ConflictRule::siblings;
  std::int64_t clock_skew_ms = 0;  // no other node's clock is further ahead
};

// Whether it needs no more than one key, and no agreement on what that holds.
[[nodiscard]] bool is_of_one_key(const codec::Operation& operation);

// Writes one result. True: the record has changed. Requires is_of_one_key().
bool carry_out(const codec::Operation& operation, const Writing& writing, Record& record,
               codec::ResultWriter& results);

// As OSTRAKA.GET gives them, but the oldest first. Requires Record::has_content().
[[nodiscard]] std::vector<std::string> visible_values(const Record& record);

// Makes it a tombstone without a deadline, which would end a later counter that has not seen it.
// False: it was one.
bool write_tombstone(Record& record);
// If it has expired by this clock, it now has by every clock. Whatever has set another deadline
// since, or none, still counts if it arrives before the key is buried. False: nothing has changed.
bool note_expiry(Record& record, std::int64_t now_ms);
// merge(), except that what has expired on one side stays dead. The TTL belongs to the whole key,
// so a plain merge would revive it under the TTL of a write that never saw it.
std::size_t merge_at(Record& into, Record other, model::ConflictRule rule, std::int64_t now_ms);
// Whether a write by this clock is later than all of the record, even if it has not read that.
[[nodiscard]] bool is_behind_clock(const Record& record, std::int64_t now_ms);

// The floor that would leave only a few actors in `seen`, and none go that wrote after `limit`.
// None while they are few anyway.
[[nodiscard]] std::optional<HlcTimestamp> floor_for(const Seen& seen, HlcTimestamp limit);

}  // namespace ostraka::leaderless
