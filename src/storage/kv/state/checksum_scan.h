// Creates the scan of storage/kv/checksum.h. Threads: the shard's reactor.
#pragma once

#include "storage/kv/apply/sessions.h"
#include "storage/kv/checksum.h"
#include "storage/kv/state/shard_state.h"

#include <memory>

namespace ostraka::kv {

// Requires that the engine holds everything applied. Reads nothing from the engine yet.
[[nodiscard]] std::unique_ptr<ChecksumScan> begin_checksum(const ShardState& state,
                                                           const Sessions& sessions);

}  // namespace ostraka::kv
