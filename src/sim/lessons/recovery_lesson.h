// The laboratory's lesson on recovery with one and with two layers. It runs real nodes, like
// shard_lesson.h, with a local and a shared keyspace side by side.
//
// Threads: one for each run; a run is a function of its request.
#pragma once

#include "lab/core/catalogue.h"

#include <string_view>

namespace ostraka::sim {

// Its page is docs/lab/two_layers.md.
[[nodiscard]] const lab::Entry& recovery_lesson();
[[nodiscard]] std::string_view recovery_lesson_page();

}  // namespace ostraka::sim
