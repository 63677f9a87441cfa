// Corrupts a machine's write-ahead log and checks how the node reacts (I-D4).
//
// If a later batch declares the damaged bytes durable, the node must refuse to start and report the
// file and offset. If the damage is after the last batch, like a torn write, the node must start,
// and its new entries must survive further restarts. Format: docs/formats/wal.md. Threads: one.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <string>

namespace ostraka::sim::internal {

// Kills the process, damages the log and checks the next start. If the node refuses to start, the
// damage is undone and the node restarted. Does nothing if the machine is off or its log too short.
//
// Kinds: middle (a byte of a batch), newest (the newest batch known to be durable), length (a
// length field), cut (the file ends inside acknowledged batches), tail (half a batch after the last
// batch), zero (the last sector of an idle log). Errors: invalid_argument for an unknown kind.
[[nodiscard]] base::Status damage_log(World& world, const std::string& name,
                                      const std::string& kind);

}  // namespace ostraka::sim::internal
