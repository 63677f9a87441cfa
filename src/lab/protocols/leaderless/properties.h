// What a leaderless keyspace is judged by: the outputs of clients, and what the nodes hold.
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
