// The laboratory's lesson on a three-shard transaction whose coordinator dies between the commit
// phases. It runs real nodes, like shard_lesson.h.
//
// Threads: one for each run; a run is a function of its request.
#pragma once

#include "lab/core/catalogue.h"

#include <string_view>

namespace ostraka::sim {

// Its page is docs/lab/transactions.md.
[[nodiscard]] const lab::Entry& transaction_lesson();
[[nodiscard]] std::string_view transaction_lesson_page();

}  // namespace ostraka::sim
