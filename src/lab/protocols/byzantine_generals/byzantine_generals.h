// The Byzantine generals problem with oral messages, OM(m). Page: docs/lab/byzantine_generals.md.
//
// Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& byzantine_generals();

}  // namespace ostraka::lab
