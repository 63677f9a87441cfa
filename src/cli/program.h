// The shared entry point of both programs: parses the command line, runs the subcommand, and
// explains usage errors.
//
// Threads: the main thread.
#pragma once

#include "cli/commands.h"

#include <span>

namespace ostraka::cli {

// `commands` in the order of --help. Returns the exit code of the process.
[[nodiscard]] int run_program(int argc, char** argv, std::span<const CommandRow> commands);

}  // namespace ostraka::cli
