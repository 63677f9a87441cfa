#include "node/server/process/stop_limit.h"

#include "node/server/json_log.h"
#include "node/server/run.h"

#include <unistd.h>

#include <array>
#include <csignal>
#include <string>
#include <tuple>

namespace ostraka::server {
namespace {

// Formatted in advance, and without a destructor: the alarm may come while the process exits.
std::array<char, 256> late_stop_line;
std::size_t late_stop_line_size = 0;

// Uses only async-signal-safe calls.
void end_now(int /*signal*/) {
  std::ignore = ::write(STDERR_FILENO, late_stop_line.data(), late_stop_line_size);
  ::_exit(static_cast<int>(ExitCode::stopped));
}

}  // namespace

void limit_shutdown_time(unsigned seconds) {
  const std::string line = prepare_last_line(
      "stopped without a final checkpoint: the disk did not respond in time; the write-ahead log "
      "holds the same data");
  late_stop_line_size = line.copy(late_stop_line.data(), late_stop_line.size());
  std::ignore = std::signal(SIGALRM, end_now);
  ::alarm(seconds);
}

}  // namespace ostraka::server
