// Reconciliation plots: this run compared with each method in synchronous rounds without loss,
// using the same code.
//
// Threads: pure functions.
#pragma once

#include "lab/core/declaration.h"
#include "lab/protocols/reconciliation/store.h"

#include <vector>

namespace ostraka::lab::reconciliation_detail {

// By node, owner and key (from 0): the version that is known.
using Views = std::vector<std::vector<std::vector<std::int64_t>>>;
[[nodiscard]] Views no_views(std::int64_t nodes, std::int64_t keys);
// Applies an "updates", "takes" or "recovers" output to `views`.
void follow(const RecordEvent& event, Views& views);

void plot(const RunContext& context, const Record& record, std::vector<Plot>& plots);

}  // namespace ostraka::lab::reconciliation_detail
