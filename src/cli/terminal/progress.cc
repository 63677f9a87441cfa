#include "cli/terminal/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

namespace ostraka::console {
namespace {

constexpr std::chrono::milliseconds kOnTerminal{500};
constexpr std::chrono::seconds kElsewhere{10};
constexpr const char* kClearLine = "\r\x1b[K";

}  // namespace

Progress::Progress()
    : on_terminal_(::isatty(STDERR_FILENO) == 1),
      next_(std::chrono::steady_clock::now() + (on_terminal_ ? kOnTerminal : kElsewhere)) {}

Progress::~Progress() { end(); }

void Progress::show(const std::string& line) {
  next_ = std::chrono::steady_clock::now() + (on_terminal_ ? kOnTerminal : kElsewhere);
  is_shown_ = on_terminal_;
  static_cast<void>(std::fputs((on_terminal_ ? kClearLine + line : line + "\n").c_str(), stderr));
  std::fflush(stderr);
}

void Progress::end() {
  if (std::exchange(is_shown_, false)) {
    static_cast<void>(std::fputs(kClearLine, stderr));
    std::fflush(stderr);
  }
}

}  // namespace ostraka::console
