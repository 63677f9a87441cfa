// What a node must remember about discovery across a crash, before it has an identity.
// Format: docs/formats/data_directory.md.
//
// The file is removed before the log is created. A directory that still has it has therefore never
// voted, and may keep its incarnation.
// Threads: blocking; at startup only. Errors: those of the file system.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/file_system.h"

#include <optional>

namespace ostraka::node {

inline constexpr const char* kDiscoveryFile = "DISCOVERY";

struct DiscoveryState {
  model::Incarnation own;
  model::Incarnation promised;  // the first seed that was last told that this node has no state
};

// None if the file is missing or damaged: a new incarnation is always safe.
[[nodiscard]] base::Result<std::optional<DiscoveryState>> read_discovery_state(
    port::FileSystem& files);
// Durable when it returns.
[[nodiscard]] base::Status write_discovery_state(port::FileSystem& files,
                                                 const DiscoveryState& state);
// Does nothing if there is no file.
[[nodiscard]] base::Status remove_discovery_state(port::FileSystem& files);

}  // namespace ostraka::node
