#include "server/process/stop_limit.h"

#include "server/run.h"

#include <unistd.h>

#include <csignal>
#include <string_view>
#include <tuple>

namespace ostraka::server {
namespace {

// Uses only async-signal-safe calls.
void end_now(int /*signal*/) {
  constexpr std::string_view kLine =
      "stopped without a final checkpoint: the disk did not respond in time; the write-ahead log "
      "holds the same data\n";
  std::ignore = ::write(STDERR_FILENO, kLine.data(), kLine.size());
  ::_exit(static_cast<int>(ExitCode::stopped));
}

}  // namespace

void limit_shutdown_time(unsigned seconds) {
  std::ignore = std::signal(SIGALRM, end_now);
  ::alarm(seconds);
}

}  // namespace ostraka::server
