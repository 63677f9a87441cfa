// Detects changes that have waited too long for a disk sync. A stall is detected within twice
// kTimeout.
//
// Threads: a value type.
#pragma once

#include "base/time.h"
#include "routing/leaderless/storage/journal.h"

namespace ostraka::leaderless {

class SyncStallDetector {
 public:
  // Far below Options::grace.
  static constexpr base::Duration kTimeout = base::Duration::seconds(1);

  // Call several times a second.
  [[nodiscard]] bool is_stalled(base::Instant now, Ticket last, Ticket durable) {
    if (durable >= awaited_) {
      // Changes added during a long wait may be nearly as old.
      was_late_ = now - since_ >= kTimeout && durable < last;
      awaited_ = last;
      since_ = now;
    }
    return was_late_ || now - since_ >= kTimeout;
  }

 private:
  Ticket awaited_ = 0;
  base::Instant since_;
  bool was_late_ = false;
};

}  // namespace ostraka::leaderless
