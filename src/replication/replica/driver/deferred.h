// A function that runs once in a later turn, however often it was posted, and not at all if its
// owner is destroyed first. Posting does not allocate.
#pragma once

#include "port/executor.h"

#include <memory>
#include <utility>

namespace ostraka::replica {

class Deferred {
 public:
  Deferred(port::Executor& executor, port::Closure function)
      : executor_(executor), state_(std::make_shared<State>()) {
    state_->function = std::move(function);
  }
  ~Deferred() { state_->alive = false; }
  Deferred(const Deferred&) = delete;
  Deferred& operator=(const Deferred&) = delete;

  // In the next turn.
  void post() {
    if (mark_pending()) {
      executor_.post([state = state_] { run(*state); });
    }
  }
  // At the end of this turn.
  void post_end_of_turn() {
    if (mark_pending()) {
      executor_.post_end_of_turn([state = state_] { run(*state); });
    }
  }

 private:
  struct State {
    port::Closure function;
    bool pending = false;
    bool alive = true;
  };
  [[nodiscard]] bool mark_pending() { return !std::exchange(state_->pending, true); }
  static void run(State& state) {
    if (state.alive) {
      state.pending = false;
      state.function();
    }
  }

  port::Executor& executor_;
  // Shared with the posted closure, which may run after the owner's destruction.
  std::shared_ptr<State> state_;
};

// Lets callbacks detect that their owner has been destroyed.
class AliveToken {
 public:
  AliveToken() : alive_(std::make_shared<bool>(true)) {}
  ~AliveToken() { *alive_ = false; }
  AliveToken(const AliveToken&) = delete;
  AliveToken& operator=(const AliveToken&) = delete;
  // True while the owner lives.
  [[nodiscard]] std::shared_ptr<const bool> token() const { return alive_; }

 private:
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::replica
