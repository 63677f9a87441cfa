// CLIENT PAUSE: holds back new commands for a time.
//
// A connection checks the pause before it starts a command. If the command must wait, the
// connection stops reading until the pause ends. Threads: the server's reactor.
#pragma once

#include "base/time.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

enum class PauseKind : std::uint8_t { none, writes, all };

class Pause {
 public:
  explicit Pause(port::Executor& executor) : executor_(executor) {}
  Pause(const Pause&) = delete;
  Pause& operator=(const Pause&) = delete;
  ~Pause() = default;

  [[nodiscard]] bool is_on() const { return kind_ != PauseKind::none; }
  // Whether connections need to check at all; this one comparison is the cost for every command.
  // Always true after the first database migration (database/database_migrations.h).
  [[nodiscard]] bool is_asked() const { return is_asked_; }
  void ask_always() { is_asked_ = is_always_asked_ = true; }
  // Whether a command has to wait.
  [[nodiscard]] bool holds(bool writes) const {
    return kind_ == PauseKind::all || (kind_ == PauseKind::writes && writes);
  }
  // Never weakens or shortens a pause that is in effect.
  void begin(PauseKind kind, base::Instant until);
  void end();

  // A write may still be applied after it has ended like this.
  void note_unknown_outcome() { unknown_at_ = executor_.now(); }
  [[nodiscard]] bool has_unknown_outcome_since(base::Instant since) const {
    return unknown_at_.has_value() && *unknown_at_ >= since;
  }

  // Called when waiting connections should check again.
  std::function<void()> on_over;

 private:
  port::Executor& executor_;
  PauseKind kind_ = PauseKind::none;
  bool is_asked_ = false;
  bool is_always_asked_ = false;
  base::Instant until_;
  std::optional<base::Instant> unknown_at_;
  std::unique_ptr<port::Timer> timer_;  // created by the first pause
};

}  // namespace ostraka::gateway::resp
