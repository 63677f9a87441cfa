// Lets requests wait for the agent's progress, each for a bounded time.
//
// Conditions are polled, because role changes are rare and short. Threads: one reactor. Destruction
// runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/operations.h"
#include "port/executor.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::standby {

class Waiters {
 public:
  using Condition = std::move_only_function<bool()>;

  explicit Waiters(port::Executor& executor);

  // Calls `then` in a later turn, when the condition holds or the limit has passed.
  void until(Condition condition, base::Duration limit, port::Closure then);
  // Returns a callback that forwards its first call to `done`, and that may be copied or dropped.
  // If it is not called in time, `done` gets `late`.
  template <typename Value>
  [[nodiscard]] std::function<void(base::Result<Value>)> within(base::Duration limit,
                                                                Callback<Value> done,
                                                                base::Error late) {
    auto pending = std::make_shared<Callback<Value>>(std::move(done));
    auto answer = [pending](base::Result<Value> result) {
      if (*pending) {
        std::exchange(*pending, nullptr)(std::move(result));
      }
    };
    until([pending] { return !*pending; }, limit,
          [answer, late = std::move(late)] { answer(std::unexpected(late)); });
    return answer;
  }
  [[nodiscard]] bool is_full() const { return waiting_.size() >= kWaitingMax; }
  // Ends all waits as if their limits had passed.
  void stop();

 private:
  static constexpr std::size_t kWaitingMax = 512;
  struct Waiting {
    Condition condition;
    base::Instant deadline;
    port::Closure then;
  };

  void poll();

  port::Executor& executor_;
  std::vector<Waiting> waiting_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::standby
