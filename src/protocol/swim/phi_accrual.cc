#include "protocol/swim/phi_accrual.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <span>

namespace ostraka::protocol::swim {
namespace {

// The minimum deviation, as a fraction of the mean. A few equal round trips do not predict the
// next.
constexpr double kDeviationLeast = 0.1;
constexpr double kDeviationsMax = 10;
// Coarse, so that rounding differences between C libraries do not affect the result.
constexpr double kDeviationsStep = 1.0 / 64;

}  // namespace

double deviations_at(double phi) {
  double deviations = 0;
  while (deviations < kDeviationsMax &&
         -std::log10(std::erfc(deviations / std::numbers::sqrt2) / 2) < phi) {
    deviations += kDeviationsStep;
  }
  return deviations;
}

base::Duration PhiAccrual::overdue_after(double deviations) const {
  const auto measured = std::span(round_trips_).first(std::min(count_, kWindow));
  if (measured.empty()) {
    return {};
  }
  double sum = 0;
  double squares = 0;
  for (const base::Duration round_trip : measured) {
    const auto us = static_cast<double>(round_trip.as_microseconds());
    sum += us;
    squares += us * us;
  }
  const auto count = static_cast<double>(measured.size());
  const double mean = sum / count;
  const double deviation = std::sqrt(std::max(squares / count - mean * mean, 0.0));
  return base::Duration::microseconds(
      static_cast<std::int64_t>(mean + deviations * std::max(deviation, mean * kDeviationLeast)));
}

}  // namespace ostraka::protocol::swim
