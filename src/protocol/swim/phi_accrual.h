// How sure one can be that an answer will not come any more: phi = -log10 of the chance that it is
// later still, if round trips are normally distributed like the last ones (Hayashibara et al. 2004,
// with round trips in place of the gaps between heartbeats).
//
// Threads: a value.
#pragma once

#include "base/time.h"

#include <array>
#include <cstddef>

namespace ostraka::protocol::swim {

// How many standard deviations behind the mean the suspicion reaches `phi`.
[[nodiscard]] double deviations_at(double phi);

class PhiAccrual {
 public:
  static constexpr std::size_t kWindow = 16;

  void add(base::Duration round_trip) { round_trips_.at(count_++ % kWindow) = round_trip; }
  // `deviations`: from deviations_at(). Zero while nothing was measured.
  [[nodiscard]] base::Duration overdue_after(double deviations) const;

 private:
  std::array<base::Duration, kWindow> round_trips_ = {};
  std::size_t count_ = 0;
};

}  // namespace ostraka::protocol::swim
