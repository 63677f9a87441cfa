// A replica's record of one key, and the merge of two records (a state-based CRDT).
//
// merge() is commutative, associative and idempotent, so replicas that have received the same
// writes are equal byte for byte, regardless of order and duplicates. Concurrent values are tracked
// with dotted version vectors (Preguiça et al. 2010). Format: docs/formats/leaderless.md. Threads:
// value types and pure functions.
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

// The identity of a writer. An actor must see all its earlier writes to a key when it writes again,
// so a node that may have lost any of them continues as a new actor.
using Actor = base::StrongId<struct ActorTag>;
// A hybrid logical clock: microseconds since 1970, or one more than the highest timestamp seen.
using HlcTimestamp = std::uint64_t;
inline constexpr HlcTimestamp kTimestampsPerMs = 1'000;

// Identifies one write.
struct Dot {
  HlcTimestamp timestamp = 0;
  Actor actor = {};
  friend auto operator<=>(const Dot&, const Dot&) = default;
};

// The version vector: all writes that a record has seen, including overwritten ones.
struct Seen {
  HlcTimestamp floor = 0;        // covers all writes up to this timestamp, of any actor
  std::vector<Dot> latest = {};  // one per actor, sorted by actor; above the floor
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

// The total that an actor had added by this timestamp, modulo 2^64.
struct Sum {
  HlcTimestamp timestamp = 0;
  std::uint64_t total = 0;
  friend auto operator<=>(const Sum&, const Sum&) = default;
};

// One actor's share of a counter. If the counter is reset concurrently, only the increments that
// the reset has not seen survive.
struct Tally {
  Dot first;
  Sum counted;
  Sum cleared = {};  // the part that a reset has seen
  friend bool operator==(const Tally&, const Tally&) = default;
};

// The expiry of the whole key. The later timestamp wins.
struct Lifetime {
  // An expiry time that every clock has passed. It wins over any other with the same timestamp.
  static constexpr std::int64_t kExpired = 1;

  HlcTimestamp timestamp = 0;
  std::int64_t expiry_ms = 0;  // 0: no TTL
  friend bool operator==(const Lifetime&, const Lifetime&) = default;
  friend std::strong_ordering operator<=>(const Lifetime& a, const Lifetime& b) {
    return std::tuple(a.timestamp, a.expiry_ms == kExpired, a.expiry_ms) <=>
           std::tuple(b.timestamp, b.expiry_ms == kExpired, b.expiry_ms);
  }
};

struct Record {
  Seen seen;
  std::vector<Version> versions;  // concurrent values, sorted by dot; `seen` covers all
  std::vector<Tally> tallies;     // sorted by first dot
  Lifetime lifetime;
  friend bool operator==(const Record&, const Record&) = default;

  [[nodiscard]] bool has_counted() const;
  // False for a tombstone and for an empty record.
  [[nodiscard]] bool has_content() const { return !versions.empty() || has_counted(); }
  [[nodiscard]] bool is_alive(std::int64_t now_ms) const {
    return has_content() && (lifetime.expiry_ms == 0 || now_ms <= lifetime.expiry_ms);
  }
  [[nodiscard]] HlcTimestamp highest_timestamp() const;
  // Turns the record into a tombstone that covers all of its content.
  void clear();
};

// Returns how many values lost to a concurrent write; always 0 with the siblings rule.
std::size_t merge(Record& into, Record other, model::ConflictRule rule);

// Whether decode_record() would accept the record. Not for Record{}.
[[nodiscard]] bool is_well_formed(const Record& record);
// Equal records encode to equal bytes, and Record{} to an empty string.
[[nodiscard]] std::string encode(const Record& record);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Record> decode_record(base::ByteView bytes);
// The hash of an encoded record; 0 for an empty one.
[[nodiscard]] std::uint64_t hash_of(base::ByteView key, base::ByteView encoded);
// When an encoded record stops showing a value, in ms since 1970. 0: never.
[[nodiscard]] std::uint64_t due_of(base::ByteView encoded);
inline constexpr std::uint64_t kDueOfTombstones = 1;

}  // namespace ostraka::leaderless
