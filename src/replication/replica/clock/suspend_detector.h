// Detects that this node's monotonic clock stalled, as it does while a machine is suspended: the
// wall clock has then advanced by more than drift explains. A lease measured by the monotonic clock
// alone would outlive the voters' promises.
//
// A wall clock that was set forward looks the same, and makes reads wait for one lease length. A
// pause that neither clock shows is not detected.
// Threads: none.
#pragma once

#include "base/time.h"
#include "replication/replica/clock/log_clock.h"

#include <optional>

namespace ostraka::replica {

class SuspendDetector {
 public:
  explicit SuspendDetector(base::Duration lease) : lease_(lease) {}

  // Requires that no promise requested before now counts any more.
  void set_lease(base::Duration lease) { lease_ = lease; }

  // Whether the monotonic clock has stalled since an earlier sample. Samples may be a second apart.
  [[nodiscard]] bool shows_gap(const ClockSample& sample) const;
  // Pass every sample to note(), or to note_gap() if it shows a gap.
  void note(const ClockSample& sample);
  void note_gap(const ClockSample& sample);
  // From this time on, all promises requested before the last gap have expired.
  [[nodiscard]] base::Instant steady_from() const { return steady_from_; }

 private:
  // How far the wall clock was ahead of the monotonic clock, and when.
  struct Distance {
    base::Duration ahead;
    base::Instant at;
  };
  [[nodiscard]] static Distance distance(const ClockSample& sample);

  base::Duration lease_;
  // The minimum of the current and of the previous window. Every promise that a lease relies on was
  // requested within these windows.
  std::optional<Distance> least_;
  std::optional<Distance> before_;
  base::Instant window_began_;
  base::Instant steady_from_;
};

}  // namespace ostraka::replica
