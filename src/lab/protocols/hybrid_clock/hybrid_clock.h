// Hybrid logical clocks: timestamps that respect causality and stay within a checked bound of the
// wall clock. Page: docs/lab/hybrid_clock.md.
//
// Source: Kulkarni and others, "Logical Physical Clocks and Consistent Snapshots in Globally
// Distributed Databases", 2014. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& hybrid_clock();

}  // namespace ostraka::lab
