// The program `ostraka-lab`: everything that `ostraka` can do, and the laboratory.
#include "cli/lab/commands.h"
#include "cli/program.h"

// Of jemalloc: memory comes in large pages and is kept until the end, the largest pieces too.
// Simulated machines make and drop big buffers again and again; to give them back to the system and
// fetch them anew takes half of the time of such a run.
extern "C" const char* malloc_conf;
const char* malloc_conf = "dirty_decay_ms:-1,oversize_threshold:0,thp:always";

int main(int argc, char** argv) {
  return ostraka::cli::run_program(argc, argv, ostraka::cli::laboratory_commands());
}
