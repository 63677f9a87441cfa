// Checks a leaderless run, using the clients' outputs and the values that the nodes store.
//
// Threads: pure functions.
#pragma once

#include "lab/core/declaration.h"

#include <vector>

namespace ostraka::lab::quorums {

// fresh_reads, no_lost_write, available, converges.
[[nodiscard]] std::vector<Property> cart_properties();
void check_cart(const RunContext& context, const Record& record, Judge& judge);

}  // namespace ostraka::lab::quorums
