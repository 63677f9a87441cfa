// The happened-before relation of a record's events. It is computed with vector clocks from the
// record alone, independently of any clock that the processes keep.
//
// A step's notes, outputs and sends happen with the step, in the order in which they were emitted.
// Source: Lamport 1978 (the relation); Mattern 1989 (vector clocks). Threads: read-only after
// construction. Size: events times processes.
#pragma once

#include "lab/core/record.h"

#include <cstdint>
#include <set>
#include <vector>

namespace ostraka::lab {

class Causality {
 public:
  // `ignored`: receive events whose message was rejected and so carried no information.
  explicit Causality(const Record& record, const std::set<EventId>& ignored = {});
  // False for identical events, concurrent events, and events without a process.
  [[nodiscard]] bool happened_before(EventId a, EventId b) const;

 private:
  struct Stamp {
    EventId step;             // the event itself, or the step that emitted it
    std::size_t process = 0;  // from 1; 0 = no process
    std::vector<std::uint32_t> known;
  };
  std::vector<Stamp> stamps_;  // EventId 1 is [0]
};

}  // namespace ostraka::lab
