// The replicated state of one string, counter or collection member in a multi-leader keyspace.
//
// A cell is a state-based CRDT: a multi-value register, a counter with observed resets, and a
// register for the key's TTL. merge() is commutative, associative and idempotent, and every edit
// (edit.h) only moves a cell upwards in that order. Sites that have exchanged their cells therefore
// have the same cells, whatever was reordered or delivered twice.
//
// Design: docs/design/0047. Format: docs/formats/multi_leader.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "codec/txn/mvcc.h"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::crdt {

using codec::Timestamp;

// Unlike a removal, an expiry is undone if another site has concurrently extended the TTL. Each
// expiry and each reversal increments the phase, so the most recent of them wins a merge.
struct Expiration {
  std::uint32_t phase = 0;
  std::int64_t at_ms = 0;  // while expired: the expiry that passed
  friend auto operator<=>(const Expiration&, const Expiration&) = default;

  [[nodiscard]] bool is_expired() const { return phase % 2 == 1; }
};

// The latest write of one site to a register. Two states of it merge to the greater one, so the
// order of the members matters.
struct Write {
  std::string site = {};
  Timestamp timestamp = 0;      // ascends within the site
  bool is_overwritten = false;  // by a site that had seen it; the members below are then cleared
  Expiration expiration = {};
  std::uint8_t rank = 0;  // of the site
  // Only policies that let a removal win write one. The others just overwrite what they have seen.
  bool is_removal = false;
  bool is_extension = false;  // a TTL that was set on its own, and not together with a value
  // Of a TTL; 0: none. An expired write that has kept its value has its phase here (expiry.h).
  std::int64_t expiry_ms = 0;
  std::string value = {};  // a TTL has the start of the key's life here
  friend auto operator<=>(const Write&, const Write&) = default;

  [[nodiscard]] bool is_live() const { return !is_overwritten && !expiration.is_expired(); }
};

// The sum of a site's increments up to a timestamp. `bits` is an integer, or a double for a score.
struct Sum {
  Timestamp timestamp = 0;
  std::uint64_t bits = 0;
  friend auto operator<=>(const Sum&, const Sum&) = default;
};

// The increments of one site. Only that site raises `total`; any site may reset what it has seen.
struct Tally {
  std::string site = {};
  // A site that may have lost writes begins another tally. Continuing from an older total would
  // erase the increments that other sites still have.
  Timestamp intact_since = 0;
  Timestamp start = 0;  // the site starts again from zero after a complete reset
  Sum total = {};
  Sum reset = {};
  Expiration expiration = {};
  Sum expired = {};  // while expired: a reset that can be undone
  friend bool operator==(const Tally&, const Tally&) = default;

  // The part of `total` that no longer counts.
  [[nodiscard]] Sum discarded() const { return std::max(reset, expired); }
  [[nodiscard]] bool is_live() const { return total.timestamp > discarded().timestamp; }
};

struct Cell {
  std::vector<Write> values = {};    // one per site, sorted by site
  std::vector<Tally> tallies = {};   // sorted by site and `intact_since`
  std::vector<Write> expiries = {};  // as `values`; only the head of a key has them
  friend bool operator==(const Cell&, const Cell&) = default;

  [[nodiscard]] bool empty() const { return values.empty() && tallies.empty() && expiries.empty(); }
};

void merge(Cell& into, const Cell& other);

void encode(const Cell& cell, std::string& out);
// nullopt if the bytes are not exactly one valid cell.
[[nodiscard]] std::optional<Cell> decode_cell(base::ByteView bytes);

}  // namespace ostraka::crdt
