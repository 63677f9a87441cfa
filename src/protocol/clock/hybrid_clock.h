// Hybrid logical clock (HLC): timestamps that respect causality, like Lamport's, and stay close to
// the wall clock. The physical part is the highest wall time seen; the logical part breaks ties.
//
// A timestamp more than `ahead_max` ahead of the local wall clock is rejected, so that one wrong
// clock cannot drag all others forward. The last timestamp, or an upper bound for it, must survive
// a restart (`at_least`). Otherwise timestamps go back if the local wall clock lags the ones seen.
//
// This is the textbook clock, which the laboratory shows. The database has two other hybrid clocks
// that cannot be built on it. Both store one integer of microseconds, with no logical part.
// - A shard's MVCC clock (kv::MvccState) is replicated state, so it must be deterministic. It
//   follows the log time instead of a wall clock and does not tick: several writes can share a
//   timestamp. A remote timestamp is bounded against the shard's clock, not against the local wall
//   clock.
// - A leaderless write (routing/leaderless/record.h) takes the maximum of the wall clock, the
// writer's last
//   timestamp plus one, and the record's highest timestamp plus one. It accepts a replica's
//   timestamp however far ahead of the wall clock it is: a write has to supersede what it has read.
//
// Source: Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks and Consistent
// Snapshots in Globally Distributed Databases", 2014, figure 5.
// Units: milliseconds. Threads: none; a value type.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <compare>
#include <cstdint>

namespace ostraka::protocol::clock {

struct HybridTimestamp {
  std::int64_t physical_ms = 0;
  std::uint32_t logical = 0;
  friend auto operator<=>(const HybridTimestamp&, const HybridTimestamp&) = default;
};

class HybridClock {
 public:
  explicit HybridClock(base::Duration ahead_max, HybridTimestamp at_least = {})
      : ahead_max_(ahead_max), last_(at_least) {}

  // The timestamp of a local event or an outgoing message; higher than all earlier timestamps.
  HybridTimestamp tick(base::WallTime wall);
  // The timestamp of a message's receipt; higher than `received` and all earlier timestamps. Fails
  // with invalid_argument, and changes nothing, if `received` is too far ahead.
  base::Result<HybridTimestamp> receive(HybridTimestamp received, base::WallTime wall);
  [[nodiscard]] HybridTimestamp last() const { return last_; }

 private:
  base::Duration ahead_max_;
  HybridTimestamp last_;
};

}  // namespace ostraka::protocol::clock
