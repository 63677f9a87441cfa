// Aligns the heartbeats and periodic work of many shards to common ticks. The reactor then wakes
// once for all of them, and their messages to a node leave in one write.
//
// Threads: none; a pure function.
#pragma once

#include "base/time.h"

namespace ostraka::replica {

// Returns the last common tick before `deadline`. A deadline is left unchanged if it is near, or so
// distant that it will probably be postponed first.
[[nodiscard]] inline base::Instant align_deadline(base::Instant now, base::Instant deadline) {
  constexpr base::Duration kTickAlignment = base::Duration::milliseconds(10);
  if (deadline < now + kTickAlignment * 4 || deadline > now + kTickAlignment * 20) {
    return deadline;
  }
  return deadline -
         base::Duration::nanoseconds(deadline.as_nanoseconds() % kTickAlignment.as_nanoseconds());
}

}  // namespace ostraka::replica
