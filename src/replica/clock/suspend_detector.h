// Finds out that this node's monotonic clock stood still, as it does while a machine is suspended:
// the wall clock has then run on by more than a clock's drift explains. A lease that was counted by
// the monotonic clock alone would outlive the voters' promises.
//
// A wall clock that was set forwards looks the same: reads then wait for the length of a lease.
// What neither clock shows is not found. Threads: none.
#pragma once

#include "base/time.h"
#include "replica/clock/log_clock.h"

#include <optional>

namespace ostraka::replica {

class SuspendDetector {
 public:
  explicit SuspendDetector(base::Duration lease) : lease_(lease) {}

  // The monotonic clock stood still since an earlier sample, by these readings. Samples may be a
  // second apart.
  [[nodiscard]] bool shows_gap(const ClockSample& sample) const;
  // Every sample belongs here, unless it shows a gap: then that.
  void note(const ClockSample& sample);
  void note_gap(const ClockSample& sample);
  // Promises that were asked for before the last gap are over from then on.
  [[nodiscard]] base::Instant steady_from() const { return steady_from_; }

 private:
  // How far the wall clock was ahead of the monotonic one, and when.
  struct Distance {
    base::Duration ahead;
    base::Instant at;
  };
  [[nodiscard]] static Distance distance(const ClockSample& sample);

  base::Duration lease_;
  // The least of the present window, and of the one before: what a lease rests on was asked for
  // within them.
  std::optional<Distance> least_;
  std::optional<Distance> before_;
  base::Instant window_began_;
  base::Instant steady_from_;
};

}  // namespace ostraka::replica
