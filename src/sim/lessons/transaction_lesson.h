// A page of the laboratory on one transaction over three shards, whose coordinator dies between the
// phases: played by real nodes, as that of shard_lesson.h.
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
