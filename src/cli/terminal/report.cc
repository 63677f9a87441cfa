#include "cli/terminal/report.h"

#include <fmt/format.h>

#include <cstdio>

namespace ostraka::console {

void print_error(std::string_view line) {
  std::fflush(stdout);
  // A failure to write to standard error cannot be reported anywhere.
  static_cast<void>(std::fputs(fmt::format("ostraka: {}\n", line).c_str(), stderr));
  std::fflush(stderr);
}

}  // namespace ostraka::console
