// Detects wildcard addresses such as 0.0.0.0:7379. A node can listen on one, but a peer that dials
// it reaches its own machine.
//
// Threads: pure functions.
#pragma once

#include "model/membership.h"

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

// `address` is HOST:PORT.
[[nodiscard]] bool is_wildcard(std::string_view address);

// Why these nodes could not all reach each other, and the remedy; empty when they can. Wildcards
// work only while all nodes are on one machine.
[[nodiscard]] std::string address_rejection_reason(const std::vector<model::Member>& members);

}  // namespace ostraka::cluster
