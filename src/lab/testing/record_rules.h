// Checks a run's JSON against the rules of docs/formats/lab-run.md. Shared by the tests of the
// laboratory and the simulator.
//
// Threads: a pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::lab {

// One sentence for each rule that `json` violates, at most twenty. Empty if the run is valid.
[[nodiscard]] std::vector<std::string> broken_rules(std::string_view json);

}  // namespace ostraka::lab
