// Runs this program as a child process, and collects the end of its output.
//
// The child finds this process's ID in OSTRAKA_PARENT_PID, so that it can end together with it.
//
// Threads: the methods are called on one thread and never wait for the child, except for the
// destructor, which kills it. A separate thread starts the child and reads from it.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace ostraka::server {

class ChildProcess {
 public:
  struct Command {
    std::vector<std::string> arguments;  // without the program's name
    // NAME=VALUE. Of this program's own variables, only OSTRAKA_STORE_… are inherited.
    std::vector<std::string> variables;
    std::size_t output_bytes_max = 0;
  };
  struct State {
    std::string output;             // standard output and standard error
    std::optional<bool> succeeded;  // none while the child runs
  };

  explicit ChildProcess(Command command);
  ~ChildProcess();
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  [[nodiscard]] State state() const;

 private:
  void run(Command command);
  void collect(int from, std::size_t bytes_max);

  mutable std::mutex mutex_;
  State state_;
  pid_t process_ = 0;  // 0: there is no process to kill
  bool is_cancelled_ = false;
  std::thread thread_;
};

}  // namespace ostraka::server
