#include "cli/lab/commands.h"

#include <vector>

namespace ostraka::cli {

std::span<const CommandRow> laboratory_commands() {
  static const std::vector<CommandRow> kCommands = [] {
    std::vector<CommandRow> commands(program_commands().begin(), program_commands().end());
    for (CommandRow& row : commands) {
      row.make = row.make == name_sim_command     ? make_sim_command
                 : row.make == name_check_command ? make_check_command
                 : row.make == name_lab_command   ? make_lab_command
                                                  : row.make;
    }
    return commands;
  }();
  return kCommands;
}

}  // namespace ostraka::cli
