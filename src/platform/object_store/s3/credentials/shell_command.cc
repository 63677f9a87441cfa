#include "platform/object_store/s3/credentials/shell_command.h"

#include "codec/time_text.h"
#include "platform/process/spawn.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <system_error>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr std::size_t kOutputBytesMax = std::size_t{64} << 10;
constexpr int kExitPollMs = 5;

std::unexpected<base::Error> command_error(const std::string& what) {
  return base::fail(base::ErrorCode::io_error, "the command " + what);
}

// Returns false at the end of the pipe. Reads until it is empty or the output is too long.
bool read_available(int from, std::string& output) {
  std::array<char, 4096> block{};
  pollfd ready{.fd = from, .events = POLLIN, .revents = 0};
  while (output.size() <= kOutputBytesMax && ::poll(&ready, 1, 0) > 0) {
    const ssize_t got = ::read(from, block.data(), block.size());
    if (got <= 0) {
      return false;
    }
    output.append(block.data(), static_cast<std::size_t>(got));
  }
  return true;
}

// Waits for the process and not for the end of the pipe, which a daemon that it starts may keep.
base::Result<std::string> collect_output(pid_t process, int from, base::Duration limit) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::milliseconds(limit.as_milliseconds());
  std::string output;
  int status = 0;
  for (bool has_exited = false; !has_exited;) {
    has_exited = ::waitpid(process, &status, WNOHANG) == process;
    pollfd ready{.fd = read_available(from, output) ? from : -1, .events = POLLIN, .revents = 0};
    const bool is_too_long = output.size() > kOutputBytesMax;
    if (!has_exited && (is_too_long || std::chrono::steady_clock::now() >= deadline)) {
      ::kill(process, SIGKILL);
      while (::waitpid(process, &status, 0) < 0 && errno == EINTR) {
      }
      if (!is_too_long) {
        return command_error("did not end within " + codec::span_text(limit));
      }
    }
    if (is_too_long) {
      return command_error("wrote more than 64 KiB");
    }
    ::poll(&ready, 1, has_exited ? 0 : kExitPollMs);
  }
  if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
    return command_error(WIFEXITED(status) ? fmt::format("exited with {}", WEXITSTATUS(status))
                                           : fmt::format("died of signal {}", WTERMSIG(status)));
  }
  return output;
}

}  // namespace

base::Result<std::string> run_shell(std::string command, base::Duration limit) {
  const auto not_started = [](int error) {
    return command_error("cannot start: " + std::generic_category().message(error));
  };
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return not_started(errno);
  }
  pid_t child = 0;
  const int error = process::spawn(
      {.path = "/bin/sh", .arguments = {"sh", "-c", std::move(command)}, .output = ends[1]}, child);
  ::close(ends[1]);
  base::Result<std::string> output =
      error == 0 ? collect_output(child, ends[0], limit) : not_started(error);
  ::close(ends[0]);
  return output;
}

}  // namespace ostraka::object_store
