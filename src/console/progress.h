// How far long work has come, on standard error: one line that is written over on a terminal, else
// a new one every ten seconds.
//
// Threads: one.
#pragma once

#include <chrono>
#include <string>

namespace ostraka::console {

class Progress {
 public:
  Progress();
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // True: the next line is due. So it costs nothing to ask often.
  [[nodiscard]] bool is_due() const { return std::chrono::steady_clock::now() >= next_; }
  void show(const std::string& line);
  // What was shown last gives way to other lines.
  void end();

 private:
  bool on_terminal_;
  bool is_shown_ = false;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace ostraka::console
