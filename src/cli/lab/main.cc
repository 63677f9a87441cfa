// The program `ostraka-lab`: everything that `ostraka` can do, and the laboratory.
#include "cli/lab/commands.h"
#include "cli/program.h"

// jemalloc options: use huge pages and never return memory to the system, even for large blocks.
// Simulated machines constantly allocate and free large buffers, and returning them would take half
// of a run's time.
extern "C" const char* malloc_conf;
const char* malloc_conf = "dirty_decay_ms:-1,oversize_threshold:0,thp:always";

int main(int argc, char** argv) {
  return ostraka::cli::run_program(argc, argv, ostraka::cli::laboratory_commands());
}
