// The laboratory's runtime: virtual time, network, clocks, stable storage, faults and client
// operations. It steps one process at a time.
//
// Random draws are keyed instead of sequential, so an intervention changes only what it causes. A
// message's delay, loss and duplication depend on (seed, message ID), and a process's seed on
// (seed, process, restart count). Simultaneous events run in scheduling order.
//
// Semantics:
// - A write becomes durable after `disk` ms; with disk = 0, within its step.
// - A crash loses non-durable writes and the messages that wait for them.
// - A message is lost if its receiver is down, or if a partition is in effect when it is sent or
//   would arrive. A message to self arrives immediately and is never lost.
// - A paused process handles all queued events when it resumes.
// - With `fifo`, messages on one link arrive in order.
//
// Threads: none. Owns the processes. Bounds: RunLimits, time_limit.
#pragma once

#include "base/time.h"
#include "lab/core/catalogue.h"
#include "lab/core/declaration.h"
#include "lab/core/intervention.h"
#include "lab/core/record.h"

#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::lab {

struct WorldOptions {
  Setup setup;  // includes the scenario's inputs
  // Each with its index in record.interventions.
  std::vector<std::pair<std::size_t, Intervention>> interventions;
  RunLimits limits;
  std::uint64_t seed = 1;
};

// Runs to the end and fills in the record's events, messages, remarks, end and intervention
// results. Requires record.processes, which must contain every name in `options`.
void play(const Parameters& parameters, WorldOptions options, Record& record);

}  // namespace ostraka::lab
