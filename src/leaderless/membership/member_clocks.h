// How far the members' clocks are apart, as one node has measured it. With last-writer-wins that is
// the loss window: a write can lose to one that it has not seen and that was made so long before.
//
// A clock was read between question and answer. All of that time counts against it, so the window
// errs on the wide side. Nothing is decided by it. Threads: a value.
#pragma once

#include "base/time.h"
#include "leaderless/record.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <span>
#include <vector>

namespace ostraka::leaderless {

// Both parts of a node's hybrid clock.
struct ClockReading {
  std::int64_t wall_ms = 0;
  HlcTimestamp last = 0;  // of its writes; stays ahead of a wall clock that was set back
};

struct LossWindow {
  std::int64_t ms = 0;
  // Not read lately. They count as they were last read, or not at all.
  std::vector<model::NodeId> unmeasured = {};
};

class MemberClocks {
 public:
  static constexpr base::Duration kRecentWindow = base::Duration::seconds(30);

  void add(model::NodeId node, ClockReading reading, base::Instant asked, base::Instant answered) {
    measured_[node] = {.reading = reading, .asked = asked, .answered = answered};
  }
  // Between this node, whose clock reads `own` now, and the other members.
  [[nodiscard]] LossWindow window(ClockReading own, std::span<const model::NodeId> others,
                                  base::Instant now) const;

 private:
  // By the monotonic clock, so that a step of this node's wall clock shows at once.
  struct Measured {
    ClockReading reading;
    base::Instant asked;
    base::Instant answered;
  };

  std::map<model::NodeId, Measured> measured_;
};

}  // namespace ostraka::leaderless
