// The clock skew between the members, as measured by one node. With last-writer-wins this is the
// loss window: a write can lose to an unseen write that was made up to this much earlier.
//
// A remote clock is read at some point during a round trip. The whole round trip counts as
// uncertainty, so the window is an overestimate. It is only reported, never used for a decision.
// Threads: a value type.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "routing/leaderless/record.h"

#include <cstdint>
#include <map>
#include <span>
#include <vector>

namespace ostraka::leaderless {

// Both parts of a node's hybrid clock.
struct ClockReading {
  std::int64_t wall_ms = 0;
  HlcTimestamp last = 0;  // of its last write; stays ahead if the wall clock steps back
};

struct LossWindow {
  std::int64_t ms = 0;
  // Members without a recent reading. They count with their last reading, if there is one.
  std::vector<model::NodeId> unmeasured = {};
};

class MemberClocks {
 public:
  static constexpr base::Duration kRecentWindow = base::Duration::seconds(30);

  void add(model::NodeId node, ClockReading reading, base::Instant asked, base::Instant answered) {
    measured_[node] = {.reading = reading, .asked = asked, .answered = answered};
  }
  // The window over this node, whose clock reads `own` now, and the other members.
  [[nodiscard]] LossWindow window(ClockReading own, std::span<const model::NodeId> others,
                                  base::Instant now) const;

 private:
  // Times are monotonic, so that a step of this node's wall clock shows up at once.
  struct Measured {
    ClockReading reading;
    base::Instant asked;
    base::Instant answered;
  };

  std::map<model::NodeId, Measured> measured_;
};

}  // namespace ostraka::leaderless
