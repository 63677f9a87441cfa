// The program `ostraka`.
#include "cli/laboratory.h"
#include "cli/program.h"

#include <sys/resource.h>

#include <string>

extern "C" const char* malloc_conf;  // the options of jemalloc
const char* malloc_conf = nullptr;

namespace {

// jemalloc keeps freed address space, and after a few large requests has three times as much as it
// uses. That is harmless unless address space is limited.
void configure_allocator() {
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
      malloc_conf = "retain:false";
    }
  }
}

// Libraries allocate while they are initialised, which fixes the options.
[[gnu::used, gnu::section(".preinit_array")]] void (*const kConfigure)() = configure_allocator;

}  // namespace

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
