// How a site changes a cell. Merging the earlier cell into the result changes nothing, so an edit
// is never undone by a late or repeated delivery. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/sites.h"
#include "storage/crdt/cell.h"
#include "storage/crdt/view.h"

#include <cstdint>

namespace ostraka::crdt {

struct Author {
  const model::LocalSite& site;
  Timestamp now = 0;
  Timestamp intact_since = 0;  // see Tally
};

// Overwrites the writes and increments that the cell has. Under the policy `siblings`, the hidden
// values of other sites stay.
void assign(Cell& cell, const Author& author, base::ByteView value);
// Does nothing to a cell without a value.
void remove(Cell& cell, const Author& author);
// Both require keeps_additions() of the site's policy.
void add_integer(Cell& cell, const Author& author, std::int64_t amount);
void add_score(Cell& cell, const Author& author, double amount);
// Discards everything that value_of() does not reflect.
void resolve(Cell& cell, model::ConflictPolicy policy, Arithmetic arithmetic);

enum class TtlKind : bool { with_value, extension };
void set_expiry(Cell& head, const Author& author, std::int64_t expiry_ms, TtlKind kind);
void clear_expiries(Cell& head);

// These three apply log entries before model::kClusterVersionSiteExpiry; see expiry.h for later
// ones. The key's expiry `at_ms` has passed. expire() ends all writes and increments.
// expire_earlier() is for those that arrive afterwards: it spares the ones that were made after the
// expiry.
void expire(Cell& cell, std::int64_t at_ms);
void expire_earlier(Cell& cell, std::int64_t at_ms);
// Undoes the expiry of what was live in `before`, if `ttl` has extended the key's life before that
// expiry. `merged` is the result of merging another site's cell into `before`.
void undo_expiry(Cell& merged, const Cell& before, const Write& ttl);

// A cell without a value can still decide a conflict or set a TTL. If sites forgot such a cell at
// different times, they would show different data, so they first agree to overwrite it.
[[nodiscard]] bool has_live_writes(const Cell& cell);
void overwrite_all(Cell& cell);
// The latest timestamp that the site has used in the cell. The site must not forget the cell until
// its clock is past this, or its next write could lose to a tombstone that another site still has.
[[nodiscard]] Timestamp latest_of(const Cell& cell, base::ByteView site);

}  // namespace ostraka::crdt
