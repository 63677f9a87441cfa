// Leaderless replication, running the product's service (src/routing/leaderless). Page:
// docs/lab/leaderless.md.
//
// Source: DeCandia and others, "Dynamo: Amazon's highly available key-value store", 2007. Threads:
// none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& leaderless();

}  // namespace ostraka::lab
