// Progress display on standard error. On a terminal one line is overwritten; otherwise a new line
// is printed every ten seconds.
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

  // Whether an update is due. Cheap, so callers can check it before they format a line.
  [[nodiscard]] bool is_due() const { return std::chrono::steady_clock::now() >= next_; }
  void show(const std::string& line);
  // Ends the progress line so that other output can follow.
  void end();

 private:
  bool on_terminal_;
  bool is_shown_ = false;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace ostraka::console
