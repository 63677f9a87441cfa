// How a site expires a cell, and when it overrules the expiry of another site.
//
// A site may expire a key that is still alive elsewhere, because it has missed an extension or its
// clock is ahead. Each TTL therefore records since when its author has had the key without a lapse.
// An expiry within that *life* was a mistake, and the site that notices revives the cell.
//
// Like the edits of edit.h, these only move a cell upwards. What they record is in fields that
// sites at cluster version 5 relay unchanged. Design: docs/design/0047. Threads: pure functions.
#pragma once

#include "storage/crdt/cell.h"
#include "storage/crdt/edit.h"

#include <cstdint>

namespace ostraka::crdt {

// If a site expires a key at most this early and creates it again, the old content stays expired.
// Otherwise ordinary clock skew would carry the members of a busy key from one life into the next.
inline constexpr std::int64_t kClockToleranceMs = 1000;

// EXPIRE or PERSIST of a key that exists.
void extend_life(Cell& head, const Author& author, std::int64_t expiry_ms);
// A write creates the key, which then has no TTL.
void begin_life(Cell& head, const Author& author);
// Whether a TTL that is running at `now_ms` belongs to the life that had the expiry `at_ms`.
[[nodiscard]] bool outlives(const Cell& head, std::int64_t at_ms, std::int64_t now_ms);
// Overwrites the TTLs that have arrived in `merged` after their end, if the key was later extended
// in time. By their site's priority they would end a key that has never lapsed here.
void drop_outlived_ttls(Cell& merged, const Cell& before, std::int64_t now_ms);

// A local write overwrites a passed TTL, which must still end the earlier writes of other sites
// when they arrive. The head therefore keeps the latest passed expiry of its string and of its
// members.
void keep_passed_expiries(Cell& head, model::ConflictPolicy policy, std::int64_t now_ms);
// Cancels the kept expiries that a concurrent TTL outlasts, or that this site has not reached.
void cancel_kept_expiries(Cell& merged, const Cell& before, const Cell& sent, std::int64_t now_ms);
enum class KeptFor : bool { string, members };
// 0: none.
[[nodiscard]] std::int64_t kept_expiry_ms(const Cell& head, KeptFor part);

// The expiry `at_ms` of the key with this `head`, which may be `cell`, has passed. Writes keep
// their values, because the site that revives them may never have had them.
enum class Lapsed : bool { earlier_writes, all_writes };
void lapse(Cell& cell, const Cell& head, std::int64_t at_ms, Lapsed which);
// A tally has only its latest total. An `earlier` state of the cell tells which part of that total
// was added before the expiry.
void lapse_increments(Cell& cell, const Cell& earlier, std::int64_t at_ms);
// Whether `write.value` is the value that was written.
[[nodiscard]] bool has_kept_value(const Write& write);

struct Evidence {
  const Cell& before;  // this site's cell
  const Cell& sent;    // by the other site
  const Cell& head;    // after the merge; its TTL has not passed
  std::int64_t now_ms = 0;
  model::ConflictPolicy policy = model::ConflictPolicy::merge;
  Timestamp intact_since = 0;  // of this site
};
// Undoes the mistaken expiries in the merge of two cells. Returns the earliest, or 0 if none.
std::int64_t revive(Cell& merged, const Evidence& evidence);
[[nodiscard]] bool is_revived(const Cell& cell);
// Whether the cells differ at most in how often they were revived.
[[nodiscard]] bool has_same_content(Cell one, Cell other);

}  // namespace ostraka::crdt
