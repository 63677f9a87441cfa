// What a copy knows of one key, and how two copies become one.
//
// merge() is commutative, associative and idempotent, so copies that have heard of the same writes
// are equal, byte for byte, in whatever order and however often they heard of them. Values are kept
// apart by dotted version vectors (Preguiça et al. 2010). Format: docs/formats/leaderless.md.
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/strong_id.h"
#include "model/replication.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::leaderless {

// Who writes. It has all its earlier writes to a key before it when it writes again: whoever may
// have lost one goes on as another actor.
using Actor = base::StrongId<struct ActorTag>;
// A hybrid clock: microseconds since 1970, or one more than anything that the writer has seen.
using HlcTimestamp = std::uint64_t;
inline constexpr HlcTimestamp kTimestampsPerMs = 1'000;

// The name of one write.
struct Dot {
  HlcTimestamp timestamp = 0;
  Actor actor = {};
  friend auto operator<=>(const Dot&, const Dot&) = default;
};

// The writes that a record has heard of, whether their values are still in it or not.
struct Seen {
  HlcTimestamp floor = 0;        // all up to this one, whoever wrote them
  std::vector<Dot> latest = {};  // of each actor, by actor; above the floor
  friend bool operator==(const Seen&, const Seen&) = default;

  [[nodiscard]] bool covers(Dot dot) const;
  void add(Dot dot);
  void raise_floor(HlcTimestamp timestamp);
};

struct Version {
  Dot dot;
  std::string value;
  friend auto operator<=>(const Version&, const Version&) = default;
};

// All that an actor had added by then, modulo 2^64.
struct Sum {
  HlcTimestamp timestamp = 0;
  std::uint64_t total = 0;
  friend auto operator<=>(const Sum&, const Sum&) = default;
};

// The share of one actor in a counter. What it adds while somebody else resets the counter stays,
// and no more than that.
struct Tally {
  Dot first;
  Sum counted;
  Sum cleared = {};  // by a write that had seen so much
  friend bool operator==(const Tally&, const Tally&) = default;
};

// Of the key as a whole; the later one counts.
struct Lifetime {
  // A deadline that every clock has passed. It replaces any other of the same stamp.
  static constexpr std::int64_t kExpired = 1;

  HlcTimestamp timestamp = 0;
  std::int64_t expiry_ms = 0;  // 0: none
  friend bool operator==(const Lifetime&, const Lifetime&) = default;
  friend std::strong_ordering operator<=>(const Lifetime& a, const Lifetime& b) {
    return std::tuple(a.timestamp, a.expiry_ms == kExpired, a.expiry_ms) <=>
           std::tuple(b.timestamp, b.expiry_ms == kExpired, b.expiry_ms);
  }
};

struct Record {
  Seen seen;
  std::vector<Version> versions;  // by dot; none has seen another, `seen` covers all
  std::vector<Tally> tallies;     // by first dot
  Lifetime lifetime;
  friend bool operator==(const Record&, const Record&) = default;

  [[nodiscard]] bool has_counted() const;
  // Else it is a tombstone, or nothing at all.
  [[nodiscard]] bool has_content() const { return !versions.empty() || has_counted(); }
  [[nodiscard]] bool is_alive(std::int64_t now_ms) const {
    return has_content() && (lifetime.expiry_ms == 0 || now_ms <= lifetime.expiry_ms);
  }
  [[nodiscard]] HlcTimestamp highest_timestamp() const;
  // Becomes the tombstone of all that it has.
  void clear();
};

// Returns how many values have given way to a write that had not seen them: none with siblings.
std::size_t merge(Record& into, Record other, model::ConflictRule rule);

// Whether decode_record() would take it; not of Record{}.
[[nodiscard]] bool is_well_formed(const Record& record);
// Equal records give equal bytes, and Record{} gives none.
[[nodiscard]] std::string encode(const Record& record);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Record> decode_record(base::ByteView bytes);
// Of an encoded record; 0 of none.
[[nodiscard]] std::uint64_t hash_of(base::ByteView key, base::ByteView encoded);
// From when on an encoded record shows nothing, in ms since 1970; 0: it stays.
[[nodiscard]] std::uint64_t due_of(base::ByteView encoded);
inline constexpr std::uint64_t kDueOfTombstones = 1;

}  // namespace ostraka::leaderless
