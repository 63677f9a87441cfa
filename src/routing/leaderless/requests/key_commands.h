// The semantics of single-key operations on a leaderless record: their results and their effects.
//
// Threads: pure functions.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/replication.h"
#include "routing/leaderless/record.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// Limited because a record is sent and merged as a whole.
inline constexpr std::size_t kValueBytesMax = 4U << 20;
// A write that would leave more siblings, or more sibling bytes, is refused.
inline constexpr std::size_t kSiblingsMax = 64;
inline constexpr std::size_t kSiblingBytesMax = 16U << 20;
// A context that would give a record more actors is refused.
inline constexpr std::size_t kActorsMax = 1'024;

struct Writing {
  Dot dot;  // for writes; above Record::highest_timestamp()
  std::int64_t now_ms = 0;
  model::ConflictRule rule = model::ConflictRule::siblings;
  std::int64_t clock_skew_ms = 0;  // no other node's clock is further ahead
};

// Whether the operation needs only one key, and no consensus on its value.
[[nodiscard]] bool is_of_one_key(const codec::Operation& operation);

// Writes one result, and returns true if the record has changed. Requires is_of_one_key().
bool carry_out(const codec::Operation& operation, const Writing& writing, Record& record,
               codec::ResultWriter& results);

// The values that OSTRAKA.GET returns, but oldest first. Requires Record::has_content().
[[nodiscard]] std::vector<std::string> visible_values(const Record& record);

// Turns the record into a tombstone without a TTL, because a TTL could expire a later counter that
// has not seen it. Returns false if it was such a tombstone already.
bool write_tombstone(Record& record);
// If the key has expired by this clock, marks it as expired for every clock. A later change of the
// TTL still wins if it arrives before the key becomes a tombstone. Returns false if nothing
// changed.
bool note_expiry(Record& record, std::int64_t now_ms);
// merge(), except that what has expired on one side stays dead. The TTL belongs to the whole key,
// so a plain merge would revive it under the TTL of a write that never saw it.
std::size_t merge_at(Record& into, Record other, model::ConflictRule rule, std::int64_t now_ms);
// Whether a write at this clock time is later than everything in the record, even without reading
// it.
[[nodiscard]] bool is_behind_clock(const Record& record, std::int64_t now_ms);

// The floor that leaves only a few actors in `seen`, without pruning any that wrote after `limit`.
// nullopt if there are few actors anyway.
[[nodiscard]] std::optional<HlcTimestamp> floor_for(const Seen& seen, HlcTimestamp limit);

}  // namespace ostraka::leaderless
