// How fast a blocking job may read or write that nobody waits for. Done as fast as it can be, such
// work takes a processor and the disk from the log for as long, and clients wait for it after all.
//
// Threads: the job's and its owner's, who may tell it to hurry at any time. Simulated ports take no
// time, and ignore it.
#pragma once

#include "base/time.h"

#include <atomic>
#include <cstdint>

namespace ostraka::base {

class RateLimit {
 public:
  // 0: no bound.
  explicit RateLimit(std::uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // No bound from now on: somebody needs the job's end.
  void hurry() { bytes_per_second_.store(0); }
  [[nodiscard]] bool is_unlimited() const { return bytes_per_second_.load() == 0; }
  // The job has done so many bytes more: how long they may take.
  [[nodiscard]] Duration reserve_time(std::uint64_t bytes) {
    const std::uint64_t rate = bytes_per_second_.load();
    if (rate == 0) {
      return {};
    }
    booked_bytes_ += bytes;
    return Duration::microseconds(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
  }
  // While there was a bound.
  [[nodiscard]] std::uint64_t booked_bytes() const { return booked_bytes_.load(); }

 private:
  std::atomic<std::uint64_t> bytes_per_second_;
  std::atomic<std::uint64_t> booked_bytes_ = 0;
};

}  // namespace ostraka::base
