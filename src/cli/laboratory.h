// The subcommands of the second program, `ostraka-lab`: simulator, laboratory and judge of
// histories. A server needs none of them, so `ostraka` is built without them, and without the
// planted bugs that they can switch on; it runs the other program for them.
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

// True for the subcommands above, and for `completion` and `manual`, which print the flags of all.
[[nodiscard]] bool is_laboratory_command(std::string_view command);

// Becomes the other program, with the same arguments. Returns only when that program cannot be run.
void exec_laboratory(char** argv);

}  // namespace ostraka::cli
