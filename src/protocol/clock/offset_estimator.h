// NTP arithmetic: estimates the offset of a peer's clock and chooses a correction.
//
// The client sends its request at t1, the server receives it at t2 and replies at t3, and the
// client receives the reply at t4. With one-way delays d1 (request) and d2 (reply), offset = true
// offset + (d1 - d2) / 2. The estimate is exact for symmetric delays, and its error is at most
// delay / 2.
//
// Source: RFC 5905, section 8 (offset and delay), 10 (clock filter), 11.2.1 (intersection), 11.3
// (step and panic thresholds).
// Units: nanoseconds within Duration; readings are Instants of the clocks being compared.
// Threads: none; value types. Bounds: eight samples; the intersection takes any number.
#pragma once

#include "base/time.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace ostraka::protocol::clock {

struct OffsetSample {
  base::Duration offset;  // the peer's clock minus the local clock
  base::Duration delay;   // network round-trip time
  [[nodiscard]] base::Duration error() const { return delay / 2; }
};

struct NtpTimestamps {
  base::Instant asked;       // t1, local clock
  base::Instant was_asked;   // t2, peer's clock
  base::Instant answers;     // t3, peer's clock
  base::Instant has_answer;  // t4, local clock
};

// Empty if the readings give a negative delay, which no forward-running clock can produce.
[[nodiscard]] std::optional<OffsetSample> sample_of(const NtpTimestamps& readings);

// The clock filter: picks the recent sample of a peer with the lowest delay. Queueing lengthens one
// direction, so the shortest round trip has the smallest error.
class OffsetEstimator {
 public:
  static constexpr std::size_t kSamples = 8;
  void add(OffsetSample sample);
  [[nodiscard]] std::optional<OffsetSample> best() const;
  // Call it after correcting the local clock, which invalidates earlier samples.
  void clear() { count_ = 0; }

 private:
  std::array<OffsetSample, kSamples> samples_{};
  std::size_t next_ = 0;
  std::size_t count_ = 0;
};

// The range of offsets on which a majority of the peers agree, each within its error. Returns its
// middle as offset and its width as delay. Empty without a majority, because falsetickers cannot be
// identified then.
[[nodiscard]] std::optional<OffsetSample> agreement_of(std::span<const OffsetSample> peers);

enum class Correction : std::uint8_t {
  slew,   // run slightly faster or slower until the offset is gone
  step,   // jump
  panic,  // implausibly large: leave the clock alone and alert the operator
};

struct CorrectionLimits {
  base::Duration step_above = base::Duration::milliseconds(125);
  base::Duration panic_above = base::Duration::seconds(1000);
};

[[nodiscard]] Correction correction_for(base::Duration offset, const CorrectionLimits& limits);

}  // namespace ostraka::protocol::clock
