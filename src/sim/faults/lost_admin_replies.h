// A fault that loses the replies to admin changes, and checks what the operator is told.
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// Adds a site and removes it again, while connections break. A success must have had its effect,
// and a definite error must have had none. A removal that ran twice would violate the latter.
void lose_admin_replies(World& world);

}  // namespace ostraka::sim::internal
