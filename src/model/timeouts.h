// The lease and the election timeout of all shards, as the operator sets them. Values only.
// Design: docs/design/0045.
#pragma once

#include "base/time.h"

#include <cstdint>

namespace ostraka::model {

inline constexpr std::uint32_t kLeaseMsDefault = 250;  // also the minimum
inline constexpr std::uint32_t kLeaseMsMax = 10'000;
// The election timeout exceeds the lease by at least this much. Otherwise a follower would campaign
// while the voters' promises still refuse it.
inline constexpr std::uint32_t kElectionMarginMs = 250;
inline constexpr std::uint32_t kElectionMsMax = 30'000;

struct Timeouts {
  std::uint32_t lease_ms = kLeaseMsDefault;
  std::uint32_t election_ms = kLeaseMsDefault + kElectionMarginMs;  // the shortest timeout
  friend bool operator==(const Timeouts&, const Timeouts&) = default;

  [[nodiscard]] base::Duration lease() const { return base::Duration::milliseconds(lease_ms); }
  [[nodiscard]] base::Duration election() const {
    return base::Duration::milliseconds(election_ms);
  }
  [[nodiscard]] bool is_valid() const {
    return lease_ms >= kLeaseMsDefault && lease_ms <= kLeaseMsMax &&
           election_ms >= lease_ms + kElectionMarginMs && election_ms <= kElectionMsMax;
  }
};

}  // namespace ostraka::model
