#include "storage/crdt/expiry.h"

#include "base/bytes.h"
#include "base/planted_bug.h"
#include "storage/crdt/view.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace ostraka::crdt {
namespace {

std::int64_t ms_of(Timestamp timestamp) { return timestamp / codec::kTimestampsPerMs; }

std::int64_t life_start_of(const Write& ttl) {
  base::Reader in(ttl.value);
  const auto start_ms = static_cast<std::int64_t>(in.varint());
  return in.finished() ? start_ms : ms_of(ttl.timestamp);
}

bool is_running(const Write& ttl, std::int64_t now_ms) {
  return ttl.is_live() && (ttl.expiry_ms == 0 || ttl.expiry_ms > now_ms);
}

// The TTL of a SET says nothing about what the key had before.
bool continues_life(const Write& ttl) { return ttl.is_extension || !ttl.value.empty(); }

bool covers(const Write& ttl, std::int64_t at_ms, std::int64_t now_ms) {
  return is_running(ttl, now_ms) &&
         (ttl.expiry_ms == at_ms || (continues_life(ttl) && life_start_of(ttl) < at_ms));
}

void replace_ttls(Cell& head, const Author& author, std::int64_t expiry_ms, TtlKind kind) {
  const std::int64_t now_ms = ms_of(author.now);
  std::int64_t start_ms = now_ms;
  for (const Write& ttl : head.expiries) {
    if (is_running(ttl, now_ms) && (ttl.expiry_ms != 0 || continues_life(ttl))) {
      start_ms = std::min(start_ms, life_start_of(ttl));
    }
  }
  set_expiry(head, author, expiry_ms, kind);
  Write& own = *std::ranges::find(head.expiries, author.site.name, &Write::site);
  base::Writer(own.value).varint(static_cast<std::uint64_t>(start_ms));
}

// A kept expiry is an overwritten TTL under a name that no site can have, so every cluster version
// merges it to the higher timestamp and otherwise ignores it. One microsecond more cancels it.
std::string_view kept_name_of(KeptFor part) { return part == KeptFor::string ? "!s" : "!m"; }

Timestamp kept_timestamp(const Cell& head, KeptFor part) {
  const auto kept = std::ranges::find(head.expiries, kept_name_of(part), &Write::site);
  return kept == head.expiries.end() ? 0 : kept->timestamp;
}

void raise_kept(Cell& head, KeptFor part, Timestamp timestamp) {
  merge(head, {.expiries = {{.site = std::string(kept_name_of(part)),
                             .timestamp = timestamp,
                             .is_overwritten = true}}});
}

bool spans(const Write& ttl, std::int64_t at_ms) {
  return is_running(ttl, at_ms) && life_start_of(ttl) < at_ms;
}

const Write* state_in(const Cell& cell, const Write& write) {
  const auto found = std::ranges::find(cell.values, write.site, &Write::site);
  return found != cell.values.end() && found->timestamp == write.timestamp ? &*found : nullptr;
}

const Tally* state_in(const Cell& cell, const Tally& tally) {
  const auto found = std::ranges::find_if(cell.tallies, [&tally](const Tally& each) {
    return std::tie(each.site, each.intact_since, each.start) ==
           std::tie(tally.site, tally.intact_since, tally.start);
  });
  return found != cell.tallies.end() ? &*found : nullptr;
}

// What a cell knew of a write or of increments that are now expired.
enum class Known : std::uint8_t { nothing, live, ended };

Known known_in(const Cell& cell, const Write& write) {
  const Write* const state = state_in(cell, write);
  if (state == nullptr) {
    return Known::nothing;
  }
  return state->is_live() ? Known::live : Known::ended;
}

Known known_in(const Cell& cell, const Tally& tally) {
  const Tally* const state = state_in(cell, tally);
  if (state != nullptr && state->discarded() >= tally.expired) {
    return Known::ended;
  }
  return state != nullptr && state->is_live() ? Known::live : Known::nothing;
}

template <typename Entry>
bool is_mistaken(const Entry& entry, const Evidence& evidence) {
  if (!entry.expiration.is_expired()) {
    return false;
  }
  const std::int64_t at_ms = entry.expiration.at_ms;
  const Known here = known_in(evidence.before, entry);
  if (here == Known::live && at_ms > evidence.now_ms + kClockToleranceMs) {
    return true;
  }
  // What has ended here may be from a previous life, which clock skew lets overlap with this life.
  // So may anything that a site has only copied, because it ended before the site was set up.
  const bool may_be_current =
      here == Known::live || known_in(evidence.sent, entry) == Known::live ||
      (ms_of(evidence.intact_since) < at_ms &&
       (here == Known::nothing ||
        std::ranges::count(evidence.head.expiries, at_ms, &Write::expiry_ms) > 0));
  return may_be_current && outlives(evidence.head, at_ms, evidence.now_ms);
}

bool recover_value(Write& write, const Evidence& evidence) {
  for (const Cell* const cell : {&evidence.before, &evidence.sent}) {
    const Write* const state = state_in(*cell, write);
    if (state != nullptr && has_kept_value(*state)) {
      write.value = state->value;
      return true;
    }
  }
  return false;
}

void lapse_up_to(Tally& tally, const Sum& total, std::int64_t at_ms) {
  tally.expiration = {.phase = tally.expiration.phase | 1U, .at_ms = at_ms};
  tally.expired = total;
}

}  // namespace

void extend_life(Cell& head, const Author& author, std::int64_t expiry_ms) {
  replace_ttls(head, author, expiry_ms, TtlKind::extension);
}

// If an absent key has a running extension, its author has yet to revive the key. That site needs
// the start of the life to do so.
void begin_life(Cell& head, const Author& author) {
  const bool is_alive_elsewhere = std::ranges::any_of(head.expiries, [&author](const Write& ttl) {
    return is_running(ttl, ms_of(author.now)) && continues_life(ttl);
  });
  is_alive_elsewhere ? replace_ttls(head, author, 0, TtlKind::with_value) : clear_expiries(head);
}

bool outlives(const Cell& head, std::int64_t at_ms, std::int64_t now_ms) {
  return !planted(base::PlantedBug::sites_expiry_wins) &&
         std::ranges::any_of(head.expiries,
                             [=](const Write& ttl) { return covers(ttl, at_ms, now_ms); });
}

void drop_outlived_ttls(Cell& merged, const Cell& before, std::int64_t now_ms) {
  for (Write& ttl : merged.expiries) {
    const auto replaces_it = [&](const Write& other) {
      return other.timestamp > ttl.timestamp && covers(other, ttl.expiry_ms, now_ms);
    };
    if (ttl.is_live() && !is_running(ttl, now_ms) &&
        std::ranges::count(before.expiries, ttl) == 0 &&
        std::ranges::any_of(merged.expiries, replaces_it)) {
      ttl = {.site = ttl.site, .timestamp = ttl.timestamp, .is_overwritten = true};
    }
  }
}

void keep_passed_expiries(Cell& head, model::ConflictPolicy policy, std::int64_t now_ms) {
  for (const KeptFor part : {KeptFor::string, KeptFor::members}) {
    const Write* const ttl = part == KeptFor::string ? string_expiry_of(head, policy)
                                                     : collection_expiry_of(head, policy);
    if (ttl != nullptr && ttl->expiry_ms > 0 && ttl->expiry_ms <= now_ms &&
        std::ranges::none_of(head.expiries,
                             [ttl](const Write& other) { return spans(other, ttl->expiry_ms); })) {
      raise_kept(head, part, ttl->expiry_ms * codec::kTimestampsPerMs);
    }
  }
}

// A site that has not reached the expiry would otherwise lose the writes that it makes until then.
void cancel_kept_expiries(Cell& merged, const Cell& before, const Cell& sent, std::int64_t now_ms) {
  for (const KeptFor part : {KeptFor::string, KeptFor::members}) {
    const std::int64_t at_ms = kept_expiry_ms(merged, part);
    const auto outlasts_it = [&](const Write& ttl) {
      const auto is_concurrent_in = [&](const Cell& side) {
        return kept_expiry_ms(side, part) != at_ms && std::ranges::count(side.expiries, ttl) > 0;
      };
      return spans(ttl, at_ms) ||
             (is_running(ttl, at_ms) && (is_concurrent_in(before) || is_concurrent_in(sent)));
    };
    if (at_ms > now_ms || (at_ms != 0 && std::ranges::any_of(merged.expiries, outlasts_it))) {
      raise_kept(merged, part, (at_ms * codec::kTimestampsPerMs) + 1);
    }
  }
}

std::int64_t kept_expiry_ms(const Cell& head, KeptFor part) {
  const Timestamp timestamp = kept_timestamp(head, part);
  return timestamp % codec::kTimestampsPerMs == 0 ? ms_of(timestamp) : 0;
}

void lapse(Cell& cell, const Cell& head, std::int64_t at_ms, Lapsed which) {
  const auto ends = [=](Timestamp written) {
    return which == Lapsed::all_writes || ms_of(written) < at_ms;
  };
  for (Write& write : cell.values) {
    if (write.is_live() && ends(write.timestamp)) {
      write.expiration = {.phase = write.expiration.phase + 1, .at_ms = at_ms};
      write.expiry_ms = write.expiration.phase;
    }
  }
  const auto ttl = std::ranges::find(head.expiries, at_ms, &Write::expiry_ms);
  for (Tally& tally : cell.tallies) {
    if (tally.is_live() && ends(tally.total.timestamp)) {
      // Undoing this expiry must not bring back the count of a previous life.
      if (ttl != head.expiries.end() && tally.expiration.at_ms <= life_start_of(*ttl)) {
        tally.reset = tally.discarded();
      }
      lapse_up_to(tally, tally.total, at_ms);
    }
  }
}

void lapse_increments(Cell& cell, const Cell& earlier, std::int64_t at_ms) {
  for (Tally& tally : cell.tallies) {
    const Tally* const then = state_in(earlier, tally);
    if (then != nullptr && ms_of(then->total.timestamp) < at_ms &&
        tally.discarded() < then->total && then->total < tally.total) {
      lapse_up_to(tally, then->total, at_ms);
    }
  }
}

// A flag would not do: a site at cluster version 5 clears the value, and would leave the flag set.
bool has_kept_value(const Write& write) {
  return write.is_live() ||
         (write.expiration.is_expired() && write.expiry_ms == std::int64_t{write.expiration.phase});
}

std::int64_t revive(Cell& merged, const Evidence& evidence) {
  const auto is_expired = [](const auto& entry) { return entry.expiration.is_expired(); };
  if (std::ranges::none_of(merged.values, is_expired) &&
      std::ranges::none_of(merged.tallies, is_expired)) {
    return 0;
  }
  std::int64_t earliest_ms = 0;
  const auto undo = [&earliest_ms](Expiration& expiration) {
    earliest_ms = earliest_ms == 0 ? expiration.at_ms : std::min(earliest_ms, expiration.at_ms);
    expiration = {.phase = expiration.phase + 1};
  };
  const std::vector<Write> expired = merged.values;
  for (Write& write : merged.values) {
    if (is_mistaken(write, evidence) && recover_value(write, evidence)) {
      undo(write.expiration);
      write.expiry_ms = 0;
    }
  }
  // If a removal wins, nothing is saved, and a site with a fast clock would keep expiring it.
  if (!has_value(merged, evidence.policy)) {
    merged.values = expired;
    earliest_ms = 0;
  }
  for (Tally& tally : merged.tallies) {
    if (tally.reset < tally.expired && is_mistaken(tally, evidence)) {
      undo(tally.expiration);
      tally.expired = {};
    }
  }
  return earliest_ms;
}

bool is_revived(const Cell& cell) {
  const auto is_back = [](const auto& entry) {
    return entry.is_live() && entry.expiration.phase != 0;
  };
  return std::ranges::any_of(cell.values, is_back) || std::ranges::any_of(cell.tallies, is_back);
}

bool has_same_content(Cell one, Cell other) {
  const auto forget_revivals = [](auto& entry) { entry.expiration.phase %= 2; };
  for (Cell* const cell : {&one, &other}) {
    std::ranges::for_each(cell->values, forget_revivals);
    std::ranges::for_each(cell->tallies, forget_revivals);
  }
  return one == other;
}

}  // namespace ostraka::crdt
