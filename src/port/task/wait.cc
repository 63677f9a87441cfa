#include "port/task/wait.h"

namespace ostraka::port {

Task<> delay(base::Duration duration) {
  Executor& executor = co_await ThisExecutor();
  co_await delay_until(executor.now() + duration);
}

Task<> delay_until(base::Instant time) {
  Executor& executor = co_await ThisExecutor();
  const Completion<> fired;
  const std::unique_ptr<Timer> timer = executor.make_timer(fired.callback());
  timer->arm(time);
  co_await fired;
}

Task<> yield() {
  Executor& executor = co_await ThisExecutor();
  co_await completion([&](auto done) { executor.post(std::move(done)); });
}

Task<bool> Condition::wait(base::Instant deadline) {
  executor_ = &co_await ThisExecutor();
  // Waits that time out would otherwise accumulate until the next notification.
  if (waiters_.size() == waiters_.capacity()) {
    std::erase_if(waiters_, [](const auto& waiter) { return waiter.is_abandoned(); });
  }
  const Completion<bool> woken;
  waiters_.push_back(woken.callback());
  const std::unique_ptr<Timer> timer =
      executor_->make_timer([done = woken.callback()] { done(false); });
  timer->arm(deadline);
  co_return co_await woken;
}

void Condition::notify_all() {
  if (!waiters_.empty()) {
    executor_->post([waiters = std::exchange(waiters_, {})] {
      for (const auto& waiter : waiters) {
        waiter(true);
      }
    });
  }
}

}  // namespace ostraka::port
