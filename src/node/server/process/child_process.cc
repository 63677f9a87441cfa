#include "node/server/process/child_process.h"

#include "platform/process/spawn.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>
#include <system_error>
#include <utility>

namespace ostraka::server {
namespace {

// Returns 0 or an error number. No shell is involved.
int spawn_self(ChildProcess::Command& command, int output, pid_t& child) {
  command.arguments.insert(command.arguments.begin(), "ostraka");
  command.variables.push_back("OSTRAKA_PARENT_PID=" + std::to_string(::getpid()));
  for (char* const* variable = environ; *variable != nullptr; ++variable) {
    if (const std::string_view text = *variable;
        !text.starts_with("OSTRAKA_") || text.starts_with("OSTRAKA_STORE_")) {
      command.variables.emplace_back(*variable);
    }
  }
  // This path names the running program even after an upgrade has replaced its file.
  return process::spawn({.path = "/proc/self/exe",
                         .arguments = command.arguments,
                         .variables = command.variables,
                         .output = output,
                         .errors = output,
                         .inherits_input = true},
                        child);
}

}  // namespace

ChildProcess::ChildProcess(Command command) {
  try {
    thread_ = std::thread(&ChildProcess::run, this, std::move(command));
  } catch (const std::system_error& error) {
    state_ = {.output = std::string("cannot start a thread: ") + error.what(), .succeeded = false};
  }
}

ChildProcess::~ChildProcess() {
  {
    const std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    if (process_ != 0) {
      ::kill(process_, SIGKILL);
    }
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

ChildProcess::State ChildProcess::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void ChildProcess::run(Command command) {
  std::array<int, 2> ends{-1, -1};
  pid_t process = 0;
  int error = ::pipe2(ends.data(), O_CLOEXEC) == 0 ? 0 : errno;
  if (error == 0) {
    error = spawn_self(command, ends[1], process);
    ::close(ends[1]);
  }
  bool succeeded = false;
  std::string ending;
  if (error == 0) {
    {
      const std::lock_guard lock(mutex_);
      process_ = process;
      if (is_cancelled_) {
        ::kill(process, SIGKILL);
      }
    }
    collect(ends[0], command.output_bytes_max);
    int status = 0;
    pid_t reaped = 0;
    do {
      reaped = ::waitpid(process, &status, 0);
    } while (reaped < 0 && errno == EINTR);
    succeeded = reaped == process && WIFEXITED(status) && WEXITSTATUS(status) == 0;
    // Such a process, for example one that ran out of memory, could not print its own error.
    if (reaped == process && WIFSIGNALED(status)) {
      ending = "the process was killed by signal " + std::to_string(WTERMSIG(status)) + "\n";
    }
  }
  if (ends[0] >= 0) {
    ::close(ends[0]);
  }
  const std::lock_guard lock(mutex_);
  if (error != 0) {
    state_.output = "cannot start a process: " + std::generic_category().message(error);
  }
  state_.output += ending;
  state_.succeeded = succeeded;
}

// Returns when the child exits, which closes the pipe.
void ChildProcess::collect(int from, std::size_t bytes_max) {
  std::array<char, 4096> block{};
  for (;;) {
    const ssize_t got = ::read(from, block.data(), block.size());
    if (got < 0 && errno == EINTR) {
      continue;
    }
    const std::lock_guard lock(mutex_);
    if (got <= 0) {
      process_ = 0;  // before it is reaped, after which another process may get its ID
      return;
    }
    std::string& output = state_.output;
    output.append(block.data(), static_cast<std::size_t>(got));
    output.erase(0, output.size() > bytes_max ? output.size() - bytes_max : 0);
  }
}

}  // namespace ostraka::server
