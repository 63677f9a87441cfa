// What a task can wait for: a callback, a time, a condition, or a job on a pool thread.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <coroutine>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::port {

// `co_await ThisExecutor()` returns the executor of the task's group without waiting.
class ThisExecutor : public std::suspend_always {
 public:
  template <typename Promise>
  bool await_suspend(std::coroutine_handle<Promise> task) {
    executor_ = &task.promise().root->executor();
    return false;
  }
  [[nodiscard]] Executor& await_resume() const { return *executor_; }

 private:
  Executor* executor_ = nullptr;
};

// A result that a callback delivers to one task. The task continues inside the callback.
template <typename T = std::monostate>
class [[nodiscard]] Completion {
  struct State {
    std::optional<T> value;
    SpawnedTask* root = nullptr;  // set once a task waits
    std::coroutine_handle<> waiter;
  };

 public:
  // Constructs the result from its arguments. It may be copied. Only the first call counts, and a
  // call after the completion is destroyed does nothing.
  class Callback {
   public:
    explicit Callback(std::weak_ptr<State> state) : state_(std::move(state)) {}

    template <typename... Args>
    void operator()(Args&&... args) const {
      const std::shared_ptr<State> state = state_.lock();
      if (state != nullptr && !state->value.has_value()) {
        state->value.emplace(std::forward<Args>(args)...);
        if (state->root != nullptr) {
          state->root->resume(state->waiter);
        }
      }
    }
    [[nodiscard]] bool is_abandoned() const { return state_.expired(); }

   private:
    std::weak_ptr<State> state_;
  };

  Completion() = default;
  Completion(Completion&&) = default;

  [[nodiscard]] Callback callback() const { return Callback(state_); }

  // The awaiter lives in the waiting task, and unregisters that task if it is cancelled.
  struct Awaiter {
    ~Awaiter() { state->root = nullptr; }
    [[nodiscard]] bool await_ready() const { return state->value.has_value(); }
    template <typename Promise>
    void await_suspend(std::coroutine_handle<Promise> task) {
      OSTRAKA_ASSERT(state->root == nullptr, "only one task awaits a completion");
      state->root = task.promise().root;
      state->waiter = task;
    }
    T await_resume() { return *std::move(state->value); }

    std::shared_ptr<State> state;
  };
  Awaiter operator co_await() const { return {state_}; }

 private:
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Awaits a callback interface. `start` runs at once, so it may capture by reference:
//   co_await completion<base::Status>([&](auto done) { store.flush(done); });
// If the callback is never called, the task waits until it is cancelled.
template <typename T = std::monostate, typename Start>
Completion<T> completion(Start start) {
  Completion<T> result;
  start(result.callback());
  return result;
}

// These always wait, even if the time has passed.
Task<> delay(base::Duration duration);
Task<> delay_until(base::Instant time);
// Continues after the closures that are already posted, with no callback on the stack.
Task<> yield();

// A condition variable: `while (!is_ready) { co_await changed.wait(); }`.
class Condition {
 public:
  // Returns false at the deadline.
  Task<bool> wait(base::Instant deadline = base::Instant::never());
  // The tasks that are waiting now continue later, never within this call.
  void notify_all();

 private:
  Executor* executor_ = nullptr;  // of the waiters
  std::vector<Completion<bool>::Callback> waiters_;
};

// Returns the result of `job`, which runs on a pool thread (Executor::run_blocking). Cancellation
// does not stop the job, so the job must own what it uses.
template <typename Job, typename T = std::invoke_result_t<Job&>>
Task<T> run_blocking(unsigned lane, Job job) {
  Executor& executor = co_await ThisExecutor();
  const Completion<T> result;
  auto work = std::make_unique<std::pair<Job, std::optional<T>>>(std::move(job), std::nullopt);
  Closure run = [borrowed = work.get()] { borrowed->second.emplace(borrowed->first()); };
  executor.run_blocking(lane, std::move(run), [owned = std::move(work), done = result.callback()] {
    done(*std::move(owned->second));
  });
  co_return co_await result;
}

}  // namespace ostraka::port
