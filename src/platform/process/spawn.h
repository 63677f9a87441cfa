// Starts a child process without the descriptors and the signal settings of this process.
//
// Threads: any.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <string>
#include <vector>

namespace ostraka::process {

struct Program {
  std::string path;
  std::vector<std::string> arguments;       // beginning with the program's name
  std::vector<std::string> variables = {};  // NAME=VALUE; none: those of this process
  int output = STDOUT_FILENO;
  int errors = STDERR_FILENO;
  bool inherits_input = false;  // otherwise its input is empty
};

// Returns 0 or an error number.
[[nodiscard]] int spawn(Program program, pid_t& child);

}  // namespace ostraka::process
