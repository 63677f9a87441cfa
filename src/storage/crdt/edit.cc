#include "storage/crdt/edit.h"

#include "base/assert.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace ostraka::crdt {
namespace {

using model::ConflictPolicy;

constexpr Timestamp kAnyTime = std::numeric_limits<Timestamp>::max();

Timestamp timestamp_of_ms(std::int64_t ms) {
  return std::clamp<std::int64_t>(ms, 0, kAnyTime / codec::kTimestampsPerMs) *
         codec::kTimestampsPerMs;
}

void overwrite(Write& write) {
  write = {.site = std::move(write.site), .timestamp = write.timestamp, .is_overwritten = true};
}

void reset_tallies(Cell& cell) {
  for (Tally& tally : cell.tallies) {
    tally.reset = tally.total;
  }
}

// Replaces the author's write in a register.
Write& begin_write(std::vector<Write>& writes, const Author& author, Timestamp timestamp) {
  auto own = std::ranges::lower_bound(writes, author.site.name, {}, &Write::site);
  if (own == writes.end() || own->site != author.site.name) {
    own = writes.insert(own, {.site = author.site.name});
  }
  *own = {.site = std::move(own->site),
          .timestamp = std::max(timestamp, own->timestamp + 1),
          .rank = author.site.rank};
  return *own;
}

Tally& tally_for_increment(Cell& cell, const Author& author) {
  OSTRAKA_ASSERT(keeps_additions(author.site.policy), "the policy adds up increments");
  // The counter starts again after its expiry. A later extension must not revive the old count.
  for (Tally& tally : cell.tallies) {
    tally.reset = tally.discarded();
  }
  const auto identity = std::pair(std::string_view(author.site.name), author.intact_since);
  const auto identity_of = [](const Tally& tally) {
    return std::pair(std::string_view(tally.site), tally.intact_since);
  };
  auto own = std::ranges::lower_bound(cell.tallies, identity, {}, identity_of);
  if (own == cell.tallies.end() || identity_of(*own) != identity) {
    own = cell.tallies.insert(own, {.site = author.site.name, .intact_since = author.intact_since});
  }
  const Timestamp timestamp = std::max({author.now, own->total.timestamp + 1, own->start + 1});
  if (!own->is_live()) {
    *own = {.site = std::move(own->site), .intact_since = own->intact_since, .start = timestamp};
  }
  own->total.timestamp = timestamp;
  return *own;
}

void expire_before(Cell& cell, std::int64_t at_ms, Timestamp end) {
  for (Write& write : cell.values) {
    if (write.is_live() && write.timestamp < end) {
      write.expiration = {.phase = write.expiration.phase + 1, .at_ms = at_ms};
      write.value.clear();
    }
  }
  for (Tally& tally : cell.tallies) {
    if (tally.is_live() && tally.total.timestamp < end) {
      tally.expiration = {.phase = tally.expiration.phase | 1U, .at_ms = at_ms};
      tally.expired = tally.total;
    }
  }
}

bool is_undone_by(const Expiration& expiration, const Write& ttl) {
  return expiration.is_expired() && ttl.is_extension &&
         ttl.timestamp < timestamp_of_ms(expiration.at_ms) &&
         (ttl.expiry_ms == 0 || ttl.expiry_ms > expiration.at_ms);
}

}  // namespace

void assign(Cell& cell, const Author& author, base::ByteView value) {
  const bool keeps_siblings = author.site.policy == ConflictPolicy::siblings;
  const Write* const winner = keeps_siblings ? winner_of(cell.values, author.site.policy) : nullptr;
  const std::string seen = winner != nullptr ? winner->value : std::string();
  // The author's clients must see this write, so it has to beat the siblings that stay.
  Timestamp timestamp = author.now;
  for (Write& write : cell.values) {
    if (keeps_siblings && write.is_live() && write.value != seen && write.value != value) {
      timestamp = std::max(timestamp, write.timestamp + 1);
    } else {
      overwrite(write);
    }
  }
  reset_tallies(cell);
  begin_write(cell.values, author, timestamp).value = value;
}

void remove(Cell& cell, const Author& author) {
  if (!has_value(cell, author.site.policy)) {
    return;
  }
  std::ranges::for_each(cell.values, overwrite);
  reset_tallies(cell);
  if (!keeps_additions(author.site.policy)) {
    begin_write(cell.values, author, author.now).is_removal = true;
  }
}

void add_integer(Cell& cell, const Author& author, std::int64_t amount) {
  tally_for_increment(cell, author).total.bits += static_cast<std::uint64_t>(amount);
}

void add_score(Cell& cell, const Author& author, double amount) {
  std::uint64_t& bits = tally_for_increment(cell, author).total.bits;
  bits = std::bit_cast<std::uint64_t>(std::bit_cast<double>(bits) + amount);
}

// The winner is not written again, because a new write would survive a concurrent removal.
void resolve(Cell& cell, ConflictPolicy policy, Arithmetic arithmetic) {
  const Write* const winner = winner_of(cell.values, policy);
  for (Write& write : cell.values) {
    if (&write != winner && write.is_live()) {
      // Its TTL is ignored only while the losing value is live.
      for (Write& ttl : cell.expiries) {
        if (ttl.site == write.site && !ttl.is_extension) {
          overwrite(ttl);
        }
      }
      overwrite(write);
    }
  }
  if (has_conflict(cell, policy, arithmetic)) {
    reset_tallies(cell);
  }
}

void set_expiry(Cell& head, const Author& author, std::int64_t expiry_ms, TtlKind kind) {
  clear_expiries(head);
  Write& ttl = begin_write(head.expiries, author, author.now);
  ttl.is_extension = kind == TtlKind::extension;
  ttl.expiry_ms = expiry_ms;
}

void clear_expiries(Cell& head) { std::ranges::for_each(head.expiries, overwrite); }

void expire(Cell& cell, std::int64_t at_ms) { expire_before(cell, at_ms, kAnyTime); }

void expire_earlier(Cell& cell, std::int64_t at_ms) {
  expire_before(cell, at_ms, timestamp_of_ms(at_ms));
}

void undo_expiry(Cell& merged, const Cell& before, const Write& ttl) {
  for (Write& write : merged.values) {
    const auto old = std::ranges::find(before.values, write.site, &Write::site);
    if (is_undone_by(write.expiration, ttl) && old != before.values.end() && old->is_live() &&
        old->timestamp == write.timestamp) {
      write.expiration = {.phase = write.expiration.phase + 1};
      write.value = old->value;
    }
  }
  for (Tally& tally : merged.tallies) {
    const auto was_live = [&tally](const Tally& old) {
      return old.site == tally.site && old.start == tally.start && old.is_live() &&
             old.expired < tally.expired;
    };
    if (is_undone_by(tally.expiration, ttl) && std::ranges::any_of(before.tallies, was_live)) {
      tally.expiration = {.phase = tally.expiration.phase + 1};
      tally.expired = {};
    }
  }
}

bool has_live_writes(const Cell& cell) {
  return std::ranges::any_of(cell.values, &Write::is_live) ||
         std::ranges::any_of(cell.expiries, &Write::is_live);
}

void overwrite_all(Cell& cell) {
  std::ranges::for_each(cell.values, overwrite);
  reset_tallies(cell);
  clear_expiries(cell);
}

Timestamp latest_of(const Cell& cell, base::ByteView site) {
  Timestamp latest = 0;
  for (const std::vector<Write>* const writes : {&cell.values, &cell.expiries}) {
    for (const Write& write : *writes) {
      latest = write.site == site ? std::max(latest, write.timestamp) : latest;
    }
  }
  for (const Tally& tally : cell.tallies) {
    latest = tally.site == site ? std::max(latest, tally.total.timestamp) : latest;
  }
  return latest;
}

}  // namespace ostraka::crdt
