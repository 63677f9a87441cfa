// Addresses such as 0.0.0.0:7379. A node can listen there, but whoever dials one reaches itself.
//
// Threads: pure functions.
#pragma once

#include "model/membership.h"

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

// Of HOST:PORT.
[[nodiscard]] bool is_wildcard(std::string_view address);

// Why these nodes could not all reach each other, and the remedy; empty when they can. Wildcards
// work only while all nodes are on one machine.
[[nodiscard]] std::string address_rejection_reason(const std::vector<model::Member>& members);

}  // namespace ostraka::cluster
