// Delegation to the second program, `ostraka-lab`, which has the simulator, the laboratory and the
// history checker. A server needs none of them, so `ostraka` is built without them and cannot
// enable planted bugs.
//
// Threads: the main thread.
#pragma once

#include <string_view>

namespace ostraka::cli {

struct LaboratoryCommand {
  std::string_view name;
  std::string_view summary;
};

inline constexpr LaboratoryCommand kSim{"sim", "Run whole clusters in the deterministic simulator"};
inline constexpr LaboratoryCommand kCheck{
    "check", "Check a recorded client history against a consistency level"};
inline constexpr LaboratoryCommand kLab{
    "lab", "Run, visualize and check distributed protocols under faults"};

// True for the subcommands above, and for `completion` and `manual`, which need all declared flags.
[[nodiscard]] bool is_laboratory_command(std::string_view command);

// Replaces this process with `ostraka-lab`, with the same arguments. Returns only on failure.
void exec_laboratory(char** argv);

}  // namespace ostraka::cli
