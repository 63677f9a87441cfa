// A token bucket that is charged after the fact, and so can be in debt.
//
// Threads: values.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::gateway {

class TokenBucket {
 public:
  // 0 means no limit.
  void set_rate(std::uint64_t per_second) { rate_ = static_cast<double>(per_second); }
  [[nodiscard]] bool is_limited() const { return rate_ > 0; }

  void refill(base::Instant now) {
    const double seconds = static_cast<double>((now - refilled_at_).as_nanoseconds()) / 1e9;
    tokens_ = std::min(tokens_ + (seconds * rate_), kBurstSeconds * rate_);
    refilled_at_ = now;
  }
  void charge(double tokens) { tokens_ = std::max(tokens_ - tokens, -kDebtSeconds * rate_); }
  // How long it takes until the debt and `reserved` tokens are paid; zero if they are.
  [[nodiscard]] base::Duration wait_for(double reserved) const {
    const double missing = std::min(reserved, kBurstSeconds * rate_) - tokens_;
    return missing <= 0 || !is_limited()
               ? base::Duration()
               : base::Duration::nanoseconds(static_cast<std::int64_t>(1e9 * missing / rate_) + 1);
  }
  [[nodiscard]] bool can_hold(double tokens) const {
    return !is_limited() || tokens <= kBurstSeconds * rate_;
  }

 private:
  static constexpr double kBurstSeconds = 0.1;
  // So that one huge command does not stop its keyspace for minutes.
  static constexpr double kDebtSeconds = 1;

  double rate_ = 0;
  double tokens_ = 0;
  base::Instant refilled_at_;
};

}  // namespace ostraka::gateway
