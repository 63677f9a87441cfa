// Shard operations as faults: split, merge, leadership transfer and drain. They use the admin API
// where possible, so a scenario requests only what an operator could request.
//
// Threads: one, on the world's events.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <string>
#include <vector>

namespace ostraka::sim::internal {

//   split DATABASE AT       splits the shard at key AT (with slots: at that slot number)
//   merge DATABASE AT       merges the shard that contains AT with its right neighbour
//   hand DATABASE AT NODE   transfers that shard's leadership to NODE
//   drain NODE              moves all replicas off NODE; `undrain NODE` allows them again
[[nodiscard]] bool is_shard_fault(const std::string& word);
// Does not wait for the reply. Errors: invalid_argument.
[[nodiscard]] base::Status order(World& world, const std::vector<std::string>& words);
// `kind` is shard_split, shard_split_inside, shard_merge, shard_drain or shard_hand; the world's
// generator picks the target. shard_split is usually rejected, because its split point is drawn
// independently of the shard.
void inject_shard_fault(World& world, const std::string& kind);

}  // namespace ostraka::sim::internal
