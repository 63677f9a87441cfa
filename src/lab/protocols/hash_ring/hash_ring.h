// Consistent hashing: compares modulo hashing, a ring with hashed tokens, and the product's ring.
// Page: docs/lab/hash_ring.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& hash_ring();

}  // namespace ostraka::lab
