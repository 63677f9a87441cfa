// Per-second counts and latencies of a run. The caller passes non-decreasing times, in nanoseconds
// since the start of the measurement. Threads: none.
#pragma once

#include "base/histogram.h"
#include "cli/bench/load.h"

#include <cstdint>
#include <vector>

namespace ostraka::bench::internal {

class Timeline {
 public:
  void acknowledged(std::uint64_t at, std::uint64_t latency);
  void busy(std::uint64_t at) { ++second(at).busy; }
  void error(std::uint64_t at) { ++second(at).errors; }
  // Returns every second up to the last second with a reply, for at most one day.
  [[nodiscard]] std::vector<SecondReport> finish();

 private:
  SecondReport& second(std::uint64_t at);
  void close();

  std::vector<SecondReport> seconds_;
  base::Histogram latency_;  // for the current second
};

}  // namespace ostraka::bench::internal
