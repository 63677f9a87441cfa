// Ends the pauses of administrative requests when the node stops, so that their callers get a reply
// before the transport closes. Cancelling the tasks would send none.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "port/task/wait.h"

#include <memory>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class ShutdownSignal {
 public:
  // As port::delay(). Errors: shutting_down.
  port::Task<base::Status> delay(base::Duration duration) {
    if (is_raised_) {
      co_return base::fail(base::ErrorCode::shutting_down);
    }
    port::Executor& executor = co_await port::ThisExecutor();
    const port::Completion<base::Status> ended;
    std::erase_if(waiters_, [](const auto& waiter) { return waiter.is_abandoned(); });
    waiters_.push_back(ended.callback());
    const std::unique_ptr<port::Timer> timer = executor.make_timer(ended.callback());
    timer->arm(executor.now() + duration);
    co_return co_await ended;
  }

  // The delayed tasks continue within this call.
  void raise() {
    is_raised_ = true;
    for (const auto& waiter : std::exchange(waiters_, {})) {
      waiter(base::fail(base::ErrorCode::shutting_down));
    }
  }

 private:
  std::vector<port::Completion<base::Status>::Callback> waiters_;
  bool is_raised_ = false;
};

}  // namespace ostraka::cluster
