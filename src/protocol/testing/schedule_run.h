// Runs correct nodes under a schedule that is decoded from arbitrary bytes: delayed, reordered,
// duplicated and lost messages, slow disks, crashes and requests. The invariants are checked after
// every step.
#pragma once

#include "base/bytes.h"
#include "protocol/core/invariants/engine_probe.h"

#include <optional>
#include <string>

namespace ostraka::protocol::testing {

// The first violation, or nothing.
[[nodiscard]] std::optional<std::string> schedule_run(const EngineProbe& engine,
                                                      base::ByteView script);

}  // namespace ostraka::protocol::testing
