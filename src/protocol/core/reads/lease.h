// The leader lease, which rests on the voters' promises. A voter that answers a heartbeat sent at
// time s supports no other leader for `lease` after receiving it, on its own clock. Once a quorum
// has answered, no other leader exists until s + lease * (1 - d) / (1 + d) on the leader's clock,
// where d is the allowed drift of each clock.
//
// Each engine tracks the promises of its quorum. Pure functions; no threads.
#pragma once

#include "base/time.h"
#include "protocol/core/protocol.h"

#include <cstdint>

namespace ostraka::protocol {

// The lease duration, counted from the send time: lease * (1 - d) / (1 + d).
[[nodiscard]] base::Duration lease_of_leader(const Settings& settings);

// A lease stamp is the send time of the heartbeat with a voter's newest promise, as a value for
// protocol/quorum. 0 = no promise. The leader's promise to itself never expires.
inline constexpr std::uint64_t kOwnLeaseStamp =
    static_cast<std::uint64_t>(base::Instant::never().as_nanoseconds());
[[nodiscard]] std::uint64_t lease_stamp_value(base::Instant stamp);

// The lease expiry for the stamp that a quorum has reached. Instant::never() if the leader needs no
// other node; the zero instant if there is no lease.
[[nodiscard]] base::Instant lease_end(std::uint64_t stamp, base::Duration lease);

}  // namespace ostraka::protocol
