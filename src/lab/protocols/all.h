// The catalogue of all laboratory protocols, generated from the list in CMakeLists.txt.
//
// Threads: any; read-only.
#pragma once

#include "lab/core/catalogue.h"

namespace ostraka::lab {

[[nodiscard]] const Catalogue& all_protocols();

}  // namespace ostraka::lab
