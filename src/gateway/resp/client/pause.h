// CLIENT PAUSE: for a while commands are not begun.
//
// A connection asks before it begins a command. One that has to wait stops reading, and goes on
// when the pause is over. Threads: the server's reactor.
#pragma once

#include "base/time.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::gateway::resp {

enum class PauseKind : std::uint8_t { none, writes, all };

class Pause {
 public:
  explicit Pause(port::Executor& executor) : executor_(executor) {}
  Pause(const Pause&) = delete;
  Pause& operator=(const Pause&) = delete;
  ~Pause() = default;

  [[nodiscard]] bool is_on() const { return kind_ != PauseKind::none; }
  // Whether connections have to ask at all: the one comparison that every command pays. From the
  // first move of a database on they always do (database_moves.h).
  [[nodiscard]] bool is_asked() const { return is_asked_; }
  void ask_always() { is_asked_ = is_always_asked_ = true; }
  // Whether a command has to wait.
  [[nodiscard]] bool holds(bool writes) const {
    return kind_ == PauseKind::all || (kind_ == PauseKind::writes && writes);
  }
  // What is on already is neither weakened nor shortened.
  void begin(PauseKind kind, base::Instant until);
  void end();

  // Whoever waits may ask again.
  std::function<void()> on_over;

 private:
  port::Executor& executor_;
  PauseKind kind_ = PauseKind::none;
  bool is_asked_ = false;
  bool is_always_asked_ = false;
  base::Instant until_;
  std::unique_ptr<port::Timer> timer_;  // made by the first pause
};

}  // namespace ostraka::gateway::resp
