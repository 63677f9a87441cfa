// Phi accrual failure detector: phi = -log10 of the probability that a reply is still to come,
// assuming that round trips are normally distributed like the recent samples (Hayashibara et al.
// 2004, with round-trip times instead of heartbeat intervals).
//
// Threads: none; a value type.
#pragma once

#include "base/time.h"

#include <array>
#include <cstddef>

namespace ostraka::protocol::swim {

// The number of standard deviations above the mean at which suspicion reaches `phi`.
[[nodiscard]] double deviations_at(double phi);

class PhiAccrual {
 public:
  static constexpr std::size_t kWindow = 16;

  void add(base::Duration round_trip) { round_trips_.at(count_++ % kWindow) = round_trip; }
  // `deviations` comes from deviations_at(). Zero until there is a sample.
  [[nodiscard]] base::Duration overdue_after(double deviations) const;

 private:
  std::array<base::Duration, kWindow> round_trips_ = {};
  std::size_t count_ = 0;
};

}  // namespace ostraka::protocol::swim
