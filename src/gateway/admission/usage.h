// What the clients of one keyspace have used since the node started.
//
// Threads: values.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ostraka::gateway {

// Each bucket is twice as wide as the previous one. base::Histogram is exact to 1 %, but needs 37
// KB.
struct LatencyBuckets {
  static constexpr std::size_t kCount = 21;        // the last one has no upper bound
  static constexpr unsigned kFirstBoundBits = 14;  // 16 microseconds

  [[nodiscard]] static constexpr std::uint64_t upper_ns(std::size_t bucket) {
    return std::uint64_t{1} << (kFirstBoundBits + bucket);
  }
  void record(std::uint64_t nanoseconds, std::uint64_t count) {
    const auto bucket = static_cast<std::size_t>(std::bit_width(nanoseconds >> kFirstBoundBits));
    counts[std::min(bucket, kCount - 1)] += count;
  }
  // Interpolated within its bucket; 0 if nothing was recorded.
  [[nodiscard]] double quantile_ms(double fraction) const;

  std::array<std::uint64_t, kCount> counts = {};
};

struct Usage {
  // Scripts can invent error codes. Further codes are counted as "other".
  static constexpr std::size_t kErrorCodesMax = 32;

  void count_error(std::string_view code, std::uint64_t count = 1);
  [[nodiscard]] std::uint64_t error_total() const;
  void add(const Usage& more);

  std::uint64_t commands = 0;  // answered, errors included
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
  std::uint64_t throttled = 0;  // times that a client had to wait
  std::uint64_t cpu_ns = 0;     // see Admission::take_cpu_time()
  std::uint64_t latency_ns = 0;
  LatencyBuckets latency = {};
  std::map<std::string, std::uint64_t, std::less<>> errors = {};
};

}  // namespace ostraka::gateway
