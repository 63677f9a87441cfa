// Tasks that run other tasks: with a time limit, concurrently, or repeatedly.
//
// Threads: one reactor.
#pragma once

#include "base/assert.h"
#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace ostraka::port {

// Cancels the task at the deadline, and then returns nullopt.
template <typename T>
Task<std::optional<T>> until(base::Instant deadline, Task<T> task) {
  const Completion<std::optional<T>> first;
  TaskGroup group(co_await ThisExecutor());
  group.spawn(std::move(task),
              [done = first.callback()](T result) { done(std::in_place, std::move(result)); });
  group.spawn(delay_until(deadline), first.callback());
  co_return co_await first;
}

// Starts the tasks in order, at most `limit` at a time, and returns all their results in that
// order.
template <typename T>
Task<std::vector<T>> all(std::vector<Task<T>> tasks,
                         std::size_t limit = std::numeric_limits<std::size_t>::max()) {
  OSTRAKA_ASSERT(limit > 0, "at least one task may run");
  std::vector<std::optional<T>> finished(tasks.size());
  Completion<>::Callback wake({});
  TaskGroup group(co_await ThisExecutor());
  for (std::size_t next = 0; next < tasks.size() || !group.empty();) {
    if (next < tasks.size() && group.size() < limit) {
      group.spawn(std::move(tasks[next]), [&slot = finished[next], &wake](T result) {
        slot.emplace(std::move(result));
        wake();
      });
      ++next;
    } else {
      co_await completion([&](auto done) { wake = std::move(done); });
    }
  }
  std::vector<T> results;
  results.reserve(finished.size());
  for (std::optional<T>& result : finished) {
    results.push_back(*std::move(result));
  }
  co_return results;
}

// Which failures retry() repeats. The error table (base/error_table.h) classifies the errors.
enum class RetryOn : std::uint8_t {
  no_effect,   // retryable errors after which the attempt certainly had no effect
  idempotent,  // also those with an unknown outcome
  any_error,   // for idempotent background work that must outlast a fault until it is repaired
};

struct RetryPolicy {
  RetryOn on = RetryOn::no_effect;
  base::Duration pause;
  base::Duration pause_max = pause;  // the pause doubles up to this
  // No attempt starts after this time. Use until() to cancel an attempt.
  base::Instant deadline = base::Instant::never();
  std::size_t attempts_max = std::numeric_limits<std::size_t>::max();
  std::function<void(const base::Error&)> on_retry = {};  // for logs and status

  [[nodiscard]] bool covers(base::ErrorCode code) const {
    if (on == RetryOn::no_effect) {
      return base::is_retryable(code) && base::certainty_of(code) == base::Certainty::definite;
    }
    return on == RetryOn::any_error || base::is_retryable_if_idempotent(code);
  }
};

// `attempt` returns a Task<base::Result<T>>. Returns the result of the last attempt.
template <typename Attempt>
std::invoke_result_t<Attempt&> retry(RetryPolicy policy, Attempt attempt) {
  Executor& executor = co_await ThisExecutor();
  for (std::size_t attempts = 1;; ++attempts) {
    auto result = co_await attempt();
    if (result.has_value() || !policy.covers(result.error().code) ||
        attempts >= policy.attempts_max || executor.now() >= policy.deadline) {
      co_return result;
    }
    if (policy.on_retry != nullptr) {
      policy.on_retry(result.error());
    }
    co_await delay_until(std::min(executor.now() + policy.pause, policy.deadline));
    policy.pause = std::min(policy.pause * 2, policy.pause_max);
  }
}

}  // namespace ostraka::port
