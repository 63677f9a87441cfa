#include "platform/process/spawn.h"

#include <fcntl.h>
#include <spawn.h>

#include <csignal>

namespace ostraka::process {
namespace {

std::vector<char*> null_terminated(std::vector<std::string>& words) {
  std::vector<char*> out;
  out.reserve(words.size() + 1);
  for (std::string& word : words) {
    out.push_back(word.data());
  }
  out.push_back(nullptr);
  return out;
}

}  // namespace

int spawn(Program program, pid_t& child) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, program.output, STDOUT_FILENO);
  if (program.errors != STDERR_FILENO) {
    ::posix_spawn_file_actions_adddup2(&files, program.errors, STDERR_FILENO);
  }
  if (!program.inherits_input) {
    ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  // The child must not keep a node's listeners or the lock of its data directory.
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  // A node blocks and ignores signals, and the child would inherit that.
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t signals;
  ::sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  ::sigaddset(&signals, SIGPIPE);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const std::vector<char*> variables = null_terminated(program.variables);
  const int error = ::posix_spawn(&child, program.path.c_str(), &files, &attributes,
                                  null_terminated(program.arguments).data(),
                                  program.variables.empty() ? environ : variables.data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  return error;
}

}  // namespace ostraka::process
