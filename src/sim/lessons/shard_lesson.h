// The laboratory's lesson on shards. It runs real nodes in the simulator instead of laboratory
// processes, so it shows the product's actual split and replica move.
//
// Threads: one for each run; a run is a function of its request.
#pragma once

#include "lab/core/catalogue.h"
#include "lab/core/declaration.h"
#include "lab/core/world.h"

#include <string_view>

namespace ostraka::sim {

// Its page is docs/lab/shards.md.
[[nodiscard]] const lab::Entry& shard_lesson();
[[nodiscard]] std::string_view shard_lesson_page();

}  // namespace ostraka::sim
