#include "console/report.h"

#include <fmt/format.h>

#include <cstdio>

namespace ostraka::console {

void print_error(std::string_view line) {
  std::fflush(stdout);
  // Nothing is left to be done where not even this can be written.
  static_cast<void>(std::fputs(fmt::format("ostraka: {}\n", line).c_str(), stderr));
  std::fflush(stderr);
}

}  // namespace ostraka::console
