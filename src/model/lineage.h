// Lineage: tells a history from its forked and rewound copies. A history is a chain of timelines,
// as in PostgreSQL. Its owner starts a timeline with a unique ID whenever it continues from stored
// state, because that state may be a copy or an old snapshot. An observer remembers the newest
// point that it has seen, and asks whether the owner's history still contains it.
#pragma once

#include "base/assert.h"
#include "base/strong_id.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::model {

using TimelineId = base::StrongId<struct TimelineTag>;

// The owner of a history defines the unit of `position`, which never falls within a history.
struct LineagePoint {
  TimelineId timeline;
  std::uint64_t position = 0;

  friend bool operator==(const LineagePoint&, const LineagePoint&) = default;
};

enum class Ancestry : std::uint8_t {
  contained,  // the history includes the point
  diverged,   // the observer has seen something that this history lacks
  forgotten,  // the point is older than the oldest timeline that is kept
};

struct Lineage {
  static constexpr std::size_t kTimelinesMax = 256;

  // The last point of each timeline, oldest first. The last element is the present.
  std::vector<LineagePoint> ends;
  // The position at which the newest discarded timeline ended.
  std::uint64_t forgotten_upto = 0;

  [[nodiscard]] LineagePoint present() const { return ends.empty() ? LineagePoint{} : ends.back(); }

  void branch(TimelineId timeline) {
    OSTRAKA_ASSERT(!timeline.is_none(), "a timeline needs an ID");
    ends.push_back({timeline, present().position});
    if (ends.size() > kTimelinesMax) {
      forgotten_upto = ends.front().position;
      ends.erase(ends.begin());
    }
  }

  void advance(std::uint64_t position) {
    OSTRAKA_ASSERT(!ends.empty(), "a history advances only on a timeline");
    ends.back().position = std::max(ends.back().position, position);
  }

  // A point without a timeline comes from an observer that has seen nothing.
  [[nodiscard]] Ancestry ancestry_of(const LineagePoint& seen) const {
    if (seen.timeline.is_none()) {
      return Ancestry::contained;
    }
    const auto end = std::ranges::find(ends, seen.timeline, &LineagePoint::timeline);
    if (end != ends.end()) {
      return seen.position <= end->position ? Ancestry::contained : Ancestry::diverged;
    }
    return forgotten_upto != 0 && seen.position <= forgotten_upto ? Ancestry::forgotten
                                                                  : Ancestry::diverged;
  }

  friend bool operator==(const Lineage&, const Lineage&) = default;
};

}  // namespace ostraka::model
