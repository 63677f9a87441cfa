#include "cli/laboratory.h"

#include "cli/commands.h"

#include <unistd.h>

#include <array>
#include <string>

namespace ostraka::cli {

bool is_laboratory_command(std::string_view command) {
  return command == kSim.name || command == kCheck.name || command == kLab.name ||
         command == "completion" || command == "manual";
}

void exec_laboratory(char** argv) {
  const std::string own = own_path();
  const std::string folder = own.substr(0, own.rfind('/') + 1);
  // In a build directory it is next to this program; in an installation it is in libexec.
  for (const char* place : std::array{"ostraka-lab", "../libexec/ostraka/ostraka-lab"}) {
    ::execv((folder + place).c_str(), argv);
  }
}

}  // namespace ostraka::cli
