// Heartbeats and regular work of many shards are moved to common turns of the reactor: it wakes
// once for all of them, and what they send to a node leaves in one write.
//
// Threads: none; a pure function.
#pragma once

#include "base/time.h"

namespace ostraka::replica {

// The last common turn before `deadline`. What is due soon, or so late that it will be put off
// before, stays where it is.
[[nodiscard]] inline base::Instant align_deadline(base::Instant now, base::Instant deadline) {
  constexpr base::Duration kTickAlignment = base::Duration::milliseconds(10);
  if (deadline < now + kTickAlignment * 4 || deadline > now + kTickAlignment * 20) {
    return deadline;
  }
  return deadline -
         base::Duration::nanoseconds(deadline.as_nanoseconds() % kTickAlignment.as_nanoseconds());
}

}  // namespace ostraka::replica
