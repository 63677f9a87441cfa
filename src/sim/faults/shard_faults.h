// What scenarios do to the shards of keyspaces: through the operator's interface where there is
// one, so that nothing is asked of a cluster that a person could not ask.
//
// Threads: one, on the world's events.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <string>
#include <vector>

namespace ostraka::sim::internal {

// split DATABASE AT: the shard that has this key (of slots: this number) is cut there.
// merge DATABASE AT: the shard that has it takes the keys of the one behind it.
// hand DATABASE AT NODE: the shard's leader hands over to that node.
// drain NODE, undrain NODE: everything moves away from it; it may have copies again.
[[nodiscard]] bool is_shard_fault(const std::string& word);
// Nobody waits for the answer. Errors: invalid_argument.
[[nodiscard]] base::Status order(World& world, const std::vector<std::string>& words);
// One of shard_split (mostly refused: the place is drawn apart from the shard), shard_split_inside,
// shard_merge, shard_drain, shard_hand, as the world's generator draws it.
void inject_shard_fault(World& world, const std::string& kind);

}  // namespace ostraka::sim::internal
