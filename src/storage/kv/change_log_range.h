// Where a shard's change log lies in the storage engine. Threads: a pure function.
#pragma once

#include "model/shard.h"
#include "port/engine.h"

namespace ostraka::kv {

// One of the ranges_of() a shard with these bounds. A split does not divide these rows evenly.
[[nodiscard]] port::FamilyRange change_log_range(const model::ShardBounds& bounds);

}  // namespace ostraka::kv
