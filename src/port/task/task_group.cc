#include "port/task/task_group.h"

#include "base/assert.h"

namespace ostraka::port {

Executor& SpawnedTask::executor() const { return group_->executor_; }

void SpawnedTask::resume(std::coroutine_handle<> suspended) {
  if (group_ == nullptr) {
    return;
  }
  OSTRAKA_ASSERT(!is_running_, "only a suspended task is resumed");
  is_running_ = true;
  suspended.resume();
  is_running_ = false;
  if (frame_.done()) {
    Closure finish = std::move(finish_);
    group_->tasks_.erase(place_);
    finish();
  }
}

TaskGroup::~TaskGroup() {
  cancel();
  OSTRAKA_ASSERT(tasks_.empty(), "no task is spawned in a group that is being destroyed");
}

void TaskGroup::spawn(Task<> task) {
  spawn(std::move(task), [] {});
}

void TaskGroup::cancel() {
  guard_.cancel();
  // Mark all tasks first: a destructor in one task may complete a call that another awaits.
  std::list<SpawnedTask> cancelled;
  cancelled.swap(tasks_);
  for (SpawnedTask& task : cancelled) {
    OSTRAKA_ASSERT(!task.is_running_, "a task must not cancel or destroy its own group");
    task.group_ = nullptr;
  }
}

SpawnedTask& TaskGroup::add() {
  const auto place = tasks_.emplace(tasks_.end());
  place->group_ = this;
  place->place_ = place;
  return *place;
}

}  // namespace ostraka::port
