// A task that runs once at the end of a reactor turn, however often the turn requested it. Used to
// send a turn's output as one frame.
//
// Threads: one reactor. Destruction cancels the task.
#pragma once

#include "port/executor.h"

#include <functional>
#include <memory>
#include <utility>

namespace ostraka::node {

class EndOfTurnTask {
 public:
  EndOfTurnTask(port::Executor& executor, std::function<void()> work)
      : executor_(executor), work_(std::move(work)) {}

  void ask() {
    if (std::exchange(*is_asked_, true)) {
      return;
    }
    executor_.post_end_of_turn([this, asked = std::weak_ptr<bool>(is_asked_)] {
      if (const std::shared_ptr<bool> still = asked.lock()) {
        *still = false;
        work_();
      }
    });
  }

 private:
  port::Executor& executor_;
  std::function<void()> work_;
  std::shared_ptr<bool> is_asked_ = std::make_shared<bool>(false);
};

}  // namespace ostraka::node
