// Task<T>: a coroutine for work of several steps (docs/design/0056-tasks.md).
//
// A task starts when it is awaited or spawned in a TaskGroup, and has one owner. Destroying it ends
// the work at its current co_await and runs only destructors; a write in flight is not undone.
//
// A task outlives the call that created it. It therefore takes parameters by value or by pointer,
// and a capturing lambda may return a task but is never itself a coroutine.
// Threads: one reactor.
#pragma once

#include "base/assert.h"
#include "base/result.h"
#include "port/executor.h"

#include <coroutine>
#include <optional>
#include <utility>

namespace ostraka::port {

class SpawnedTask;

// The part of a coroutine's state that does not depend on its result.
struct TaskPromise {
  struct ResumeCaller : std::suspend_always {
    [[nodiscard]] std::coroutine_handle<> await_suspend(
        std::coroutine_handle<> /*finished*/) const noexcept {
      return caller;
    }
    std::coroutine_handle<> caller;
  };

  [[nodiscard]] static std::suspend_always initial_suspend() noexcept { return {}; }
  [[nodiscard]] ResumeCaller final_suspend() const noexcept { return {{}, caller}; }
  static void unhandled_exception() { OSTRAKA_UNREACHABLE("an exception left a task"); }

  SpawnedTask* root = nullptr;  // the outermost task of the chain that awaits this one
  std::coroutine_handle<> caller = std::noop_coroutine();
};

template <typename T>
class TaskResult {
 public:
  void return_value(T value) { value_.emplace(std::move(value)); }
  T take() { return *std::move(value_); }

 private:
  std::optional<T> value_;
};

template <>
class TaskResult<void> {
 public:
  static void return_void() {}
  static void take() {}
};

template <typename T = void>
class [[nodiscard]] Task {
 public:
  struct Promise : TaskPromise, TaskResult<T> {
    Task get_return_object() { return Task(std::coroutine_handle<Promise>::from_promise(*this)); }
  };
  using promise_type = Promise;

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (frame_) {
      frame_.destroy();
    }
  }

  [[nodiscard]] static bool await_ready() { return false; }
  template <typename CallerPromise>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<CallerPromise> caller) {
    const std::coroutine_handle<> frame = attach(caller.promise().root);
    frame_.promise().caller = caller;
    return frame;
  }
  T await_resume() { return frame_.promise().take(); }

 private:
  friend class TaskGroup;

  explicit Task(std::coroutine_handle<Promise> frame) : frame_(frame) {}

  std::coroutine_handle<> attach(SpawnedTask* root) {
    OSTRAKA_ASSERT(frame_ && frame_.promise().root == nullptr, "a task starts only once");
    frame_.promise().root = root;
    return frame_;
  }

  std::coroutine_handle<Promise> frame_;
};

}  // namespace ostraka::port

// OSTRAKA_TRY and OSTRAKA_ASSIGN (base/result.h) for tasks.
#define OSTRAKA_CO_TRY(...)                                                                      \
  do {                                                                                           \
    if (auto ostraka_try_status = (__VA_ARGS__); !ostraka_try_status.has_value()) [[unlikely]] { \
      co_return ::std::unexpected(::std::move(ostraka_try_status).error());                      \
    }                                                                                            \
  } while (false)

#define OSTRAKA_CO_ASSIGN(declaration, ...) \
  OSTRAKA_CO_ASSIGN_IMPL(OSTRAKA_CONCAT(ostraka_result_, __LINE__), declaration, __VA_ARGS__)
#define OSTRAKA_CO_ASSIGN_IMPL(temporary, declaration, ...)      \
  auto temporary = (__VA_ARGS__);                                \
  if (!temporary.has_value()) [[unlikely]] {                     \
    co_return ::std::unexpected(::std::move(temporary).error()); \
  }                                                              \
  declaration = *::std::move(temporary)
