// Chooses a node's replication engine from its data directory, the operator's flag and the
// cluster's engine, and describes a mismatch in one line.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "protocol/engines/engines.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

// For a fresh data directory; `asked` may be empty. Errors: invalid_argument.
[[nodiscard]] base::Result<const protocol::Engine*> requested_engine(const std::string& asked);
// For an existing data directory. Errors: format_unknown (this binary lacks the stored engine),
// identity_mismatch (a different engine was requested).
[[nodiscard]] base::Result<const protocol::Engine*> engine_of_directory(std::uint8_t stored,
                                                                        const std::string& asked);
// The problem and its remedy when `who` runs a different engine from this node.
[[nodiscard]] std::string other_engine(const std::string& who, std::uint8_t theirs,
                                       std::uint8_t mine);

}  // namespace ostraka::cluster
