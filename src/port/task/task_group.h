// Owns the running tasks and pending callbacks of an object. Declare the group as the object's last
// member, so that they end before the members that they use.
//
// Threads: one reactor.
#pragma once

#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "port/task/task.h"

#include <coroutine>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <type_traits>
#include <utility>

namespace ostraka::port {

class TaskGroup;

// A task that a group owns. Only awaiters (port/task/wait.h) use this class.
class SpawnedTask {
 public:
  [[nodiscard]] Executor& executor() const;
  // Continues `suspended`, which is this task or a task that it awaits. May destroy this object.
  void resume(std::coroutine_handle<> suspended);

 private:
  friend class TaskGroup;

  TaskGroup* group_ = nullptr;  // null once cancelled
  std::list<SpawnedTask>::iterator place_;
  std::coroutine_handle<> frame_;
  bool is_running_ = false;
  Closure finish_;  // owns the frame
};

class TaskGroup {
 public:
  explicit TaskGroup(Executor& executor) : executor_(executor) {}
  TaskGroup(const TaskGroup&) = delete;
  TaskGroup& operator=(const TaskGroup&) = delete;
  ~TaskGroup();

  // Runs the task until it first waits.
  void spawn(Task<> task);
  // Likewise, and passes the result to `done`, from within spawn() if the task never waits. The
  // task is gone by then, so `done` may cancel or destroy the group.
  template <typename T, typename Done>
  void spawn(Task<T> task, Done done) {
    SpawnedTask& spawned = add();
    spawned.frame_ = task.attach(&spawned);
    spawned.finish_ = [owned = std::move(task), then = std::move(done)] mutable {
      if constexpr (std::is_void_v<T>) {
        Task<T>(std::move(owned)).await_resume();
        then();
      } else {
        T result = Task<T>(std::move(owned)).await_resume();
        then(std::move(result));
      }
    };
    spawned.resume(spawned.frame_);
  }

  // For work of a single step: wraps a callback so that it does nothing after cancel().
  template <typename Callback>
  [[nodiscard]] auto guard(Callback callback) {
    return guard_.wrap(std::move(callback));
  }
  template <typename Callback>
  void post(Callback callback) {
    executor_.post(guard(std::move(callback)));
  }

  // Destroys all tasks and disables the guarded callbacks, as the destructor does. The group stays
  // usable. None of its tasks may be running, that is, on the call stack.
  void cancel();

  [[nodiscard]] std::size_t size() const { return tasks_.size(); }
  [[nodiscard]] bool empty() const { return tasks_.empty(); }

 private:
  friend class SpawnedTask;

  SpawnedTask& add();

  Executor& executor_;
  std::list<SpawnedTask> tasks_;
  CallbackGuard guard_;
};

}  // namespace ostraka::port
