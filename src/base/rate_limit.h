// An I/O rate limit for background jobs. An unthrottled job takes a CPU and disk bandwidth from the
// write-ahead log, which delays clients.
//
// Threads: used by the job's thread; the owner may call hurry() at any time. Simulated ports take
// no time and ignore the limit.
#pragma once

#include "base/time.h"

#include <atomic>
#include <cstdint>

namespace ostraka::base {

class RateLimit {
 public:
  // 0 means no limit.
  explicit RateLimit(std::uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Removes the limit, because a caller is now waiting for the job.
  void hurry() { bytes_per_second_.store(0); }
  [[nodiscard]] bool is_unlimited() const { return bytes_per_second_.load() == 0; }
  // Accounts for `bytes` of work, and returns the time that they should take at the current rate.
  [[nodiscard]] Duration reserve_time(std::uint64_t bytes) {
    const std::uint64_t rate = bytes_per_second_.load();
    if (rate == 0) {
      return {};
    }
    booked_bytes_ += bytes;
    return Duration::microseconds(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
  }
  // The bytes accounted for while a limit was in force.
  [[nodiscard]] std::uint64_t booked_bytes() const { return booked_bytes_.load(); }

 private:
  std::atomic<std::uint64_t> bytes_per_second_;
  std::atomic<std::uint64_t> booked_bytes_ = 0;
};

}  // namespace ostraka::base
