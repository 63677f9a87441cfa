// Finds the markers that deleted replicas leave in the engine: see has_replica_tombstone() and
// had_replica().
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"

#include <span>
#include <vector>

namespace ostraka::kv {

// One range per marker, for all shards except the `open` ones. Errors: io_error, corruption.
[[nodiscard]] base::Result<std::vector<port::FamilyRange>> marks_of_deleted_replicas(
    port::Engine& engine, std::span<const model::ShardId> open);

}  // namespace ostraka::kv
