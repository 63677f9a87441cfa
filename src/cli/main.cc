// The program `ostraka`.
#include "cli/laboratory.h"
#include "cli/program.h"

#include <string>

int main(int argc, char** argv) {
  using namespace ostraka::cli;
  const std::string command = argc > 1 ? argv[1] : "";
  if (is_laboratory_command(command)) {
    exec_laboratory(argv);
    if (command != "completion" && command != "manual") {
      print_error(
          "'" + command +
          "' requires the program ostraka-lab, which was not found; in a checkout, build it "
          "with: cmake --build --preset release --target ostraka-lab");
      return kExitFailed;
    }
  }
  return run_program(argc, argv, program_commands());
}
