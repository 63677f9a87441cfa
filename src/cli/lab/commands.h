// The subcommands of `ostraka-lab`: those of `ostraka`, with the laboratory's subcommands in place
// of their placeholders.
//
// Threads: the main thread.
#pragma once

#include "cli/commands.h"

#include <memory>
#include <span>

namespace ostraka::cli {

[[nodiscard]] std::span<const CommandRow> laboratory_commands();

std::unique_ptr<Command> make_sim_command();
std::unique_ptr<Command> make_check_command();
std::unique_ptr<Command> make_lab_command();

}  // namespace ostraka::cli
