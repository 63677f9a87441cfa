// A task that runs once at the end of a reactor turn, however often the turn requested it. Used to
// send a turn's output as one frame.
//
// Threads: one reactor. Destruction cancels the task.
#pragma once

#include "port/executor.h"
#include "port/task/task_group.h"

#include <functional>
#include <utility>

namespace ostraka::node {

class EndOfTurnTask {
 public:
  EndOfTurnTask(port::Executor& executor, std::function<void()> work)
      : executor_(executor), work_(std::move(work)) {}

  void ask() {
    if (std::exchange(is_asked_, true)) {
      return;
    }
    executor_.post_end_of_turn(tasks_.guard([this] {
      is_asked_ = false;
      work_();
    }));
  }

 private:
  port::Executor& executor_;
  std::function<void()> work_;
  bool is_asked_ = false;
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::node
