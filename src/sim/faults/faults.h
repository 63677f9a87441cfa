// Injects the faults that a scenario can name into a World.
#pragma once

#include "base/prng.h"
#include "base/result.h"
#include "sim/scenario.h"
#include "sim/world.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim {

// Injects one fault now, for example `crash WHO process|power` or `cut WHO WHO`.
// docs/reference/simulator.md lists the faults and their arguments. Errors: invalid_argument.
[[nodiscard]] base::Status carry_out(World& world, const std::vector<std::string>& words);

// Injects one of the fault kinds of a `random` line, on machines chosen by the world's generator.
// The fault ends automatically.
void strike(World& world, const std::string& kind);

// Schedules random faults of the given kinds over the given period. Each ends automatically.
void schedule_random_faults(World& world, const RandomFaults& faults);

}  // namespace ostraka::sim
