// Slows down the proposals of all shards of a node while the storage engine's compactions fall
// behind, so that clients wait a little longer instead of being refused in a write stall.
//
// Each entry is charged after it is proposed, and later entries wait until the charge is paid.
// Threads: any reactor; set_limit() only while the others are stopped.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ostraka::replica {

class WriteThrottle {
 public:
  // The longest delay of an entry. Transaction steps and directory changes wait too, and must stay
  // far below their timeouts. Batches that are too large for this delay end in a write stall.
  static constexpr base::Duration kDelayMax = base::Duration::milliseconds(250);

  // 0 removes the limit.
  void set_limit(std::uint64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  [[nodiscard]] bool is_limited() const { return bytes_per_second_ != 0; }

  // Requires is_limited().
  void charge(std::size_t bytes, base::Instant now) {
    const base::Duration cost = base::Duration::nanoseconds(
        static_cast<std::int64_t>(std::uint64_t{bytes} * 1'000'000'000 / bytes_per_second_));
    base::Instant before = paid_at_;
    while (!paid_at_.compare_exchange_weak(
        before, std::min(std::max(before, now) + cost, now + kDelayMax))) {
    }
  }
  // While is_limited(), the next entry waits until this time.
  [[nodiscard]] base::Instant paid_at() const { return paid_at_; }

 private:
  std::uint64_t bytes_per_second_ = 0;
  std::atomic<base::Instant> paid_at_;
};

}  // namespace ostraka::replica
