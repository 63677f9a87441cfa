#include "port/task/task.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "port/task/combine.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <vector>

namespace ostraka::port {
namespace {

using base::ErrorCode;
using Numbers = std::vector<int>;

base::Duration ms(int count) { return base::Duration::milliseconds(count); }

class TaskTest : public ::testing::Test {
 public:
  void run_all() {
    while (scheduler.step()) {
    }
  }
  int elapsed_ms() { return static_cast<int>((executor.now() - began).as_milliseconds()); }

  template <typename T>
  T result_of(Task<T> task) {
    std::optional<T> result;
    tasks.spawn(std::move(task), [&](T value) { result.emplace(std::move(value)); });
    while (!result.has_value() && scheduler.step()) {
    }
    return std::move(result).value();
  }

  static Task<int> at_once(int value) { co_return value; }
  Task<int> after(int pause_ms) {
    const std::shared_ptr<int> held = resource;
    co_await delay(ms(pause_ms));
    events.push_back(pause_ms);
    co_return pause_ms;
  }
  std::vector<Task<int>> after_each(const Numbers& pauses) {
    std::vector<Task<int>> each;
    for (const int pause : pauses) {
      each.push_back(after(pause));
    }
    return each;
  }
  Task<> await_callback() {
    events.push_back(co_await completion<int>([this](const auto& done) { callback = done; }));
  }
  Task<> call_back_when_destroyed() {
    const std::shared_ptr<void> on_exit(nullptr, [this](void*) { callback(1); });
    co_await delay(ms(1));
  }
  Task<base::Status> failing(ErrorCode code) {
    events.push_back(elapsed_ms());
    co_return base::fail(code);
  }
  Numbers attempt_times(RetryPolicy policy, ErrorCode code) {
    began = executor.now();
    EXPECT_EQ(result_of(retry(std::move(policy), [&] { return failing(code); })), base::fail(code));
    return std::exchange(events, {});
  }
  Task<> wait_in_every_way() {
    const std::shared_ptr<int> held = resource;
    co_await yield();
    co_await until(executor.now() + ms(4), all(after_each({3, 1, 9}), 2));
    events.push_back(co_await run_blocking(0, [] { return 7; }));
    tasks.post([this] { condition.notify_all(); });
    co_await condition.wait();
    static_cast<void>(co_await retry({.pause = ms(1), .attempts_max = 2},
                                     [this] { return failing(ErrorCode::busy); }));
  }
  Task<> cancel_own_group() {
    tasks.cancel();
    co_return;
  }
  static Task<int> sum_of_ones(int count) {
    int sum = 0;
    while (sum < count) {
      sum += co_await at_once(1);
      sum += co_await completion<int>([](const auto& done) { done(1); });
    }
    co_return sum;
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  base::Instant began = executor.now();
  Numbers events;
  std::shared_ptr<int> resource = std::make_shared<int>();
  std::function<void(int)> callback;
  Condition condition;
  TaskGroup tasks{executor};
};

TEST_F(TaskTest, StartsWhenSpawnedAndContinuesInTheFirstCallback) {
  Task<> task = await_callback();
  EXPECT_EQ(callback, nullptr);
  tasks.spawn(std::move(task));
  callback(1);
  callback(2);
  EXPECT_EQ(events, Numbers{1});
  EXPECT_TRUE(tasks.empty());
}

TEST_F(TaskTest, StepsThatDoNotWaitDoNotGrowTheStack) {
  EXPECT_EQ(result_of(sum_of_ones(200'000)), 200'000);
}

TEST_F(TaskTest, CancellationAtAnyPointRunsOnlyDestructors) {
  int steps = 0;
  for (bool has_finished = false; !has_finished; ++steps) {
    tasks.spawn(wait_in_every_way());
    for (int i = 0; i < steps; ++i) {
      scheduler.step();
    }
    has_finished = tasks.empty();
    events.clear();
    tasks.cancel();
    EXPECT_EQ(resource.use_count(), 1) << steps;
    run_all();
    EXPECT_EQ(events, Numbers()) << steps;
  }
  EXPECT_GT(steps, 6);
}

TEST_F(TaskTest, ACancelledTaskDoesNotResumeItsSibling) {
  tasks.spawn(call_back_when_destroyed());
  tasks.spawn(await_callback());
  tasks.cancel();
  callback(2);
  EXPECT_EQ(events, Numbers());
}

TEST_F(TaskTest, CancellationDisablesOnlyEarlierCallbacks) {
  tasks.post([this] { events.push_back(1); });
  tasks.cancel();
  tasks.post([this] { events.push_back(2); });
  run_all();
  EXPECT_EQ(events, Numbers{2});
}

TEST_F(TaskTest, TheReceiverOfAResultMayDestroyTheGroup) {
  auto group = std::make_unique<TaskGroup>(executor);
  group->spawn(after(1), [&](int) { group.reset(); });
  group->spawn(after(2), [](int) {});
  run_all();
  EXPECT_EQ(events, Numbers{1});
}

TEST_F(TaskTest, ATaskMustNotCancelItsOwnGroup) {
  EXPECT_DEATH(tasks.spawn(cancel_own_group()), "its own group");
}

TEST_F(TaskTest, UntilCancelsAtTheDeadline) {
  EXPECT_EQ(result_of(until(began, at_once(4))), 4);
  EXPECT_EQ(result_of(until(began + ms(5), after(2))), 2);
  EXPECT_EQ(result_of(until(began + ms(5), after(9))), std::nullopt);
  EXPECT_EQ(elapsed_ms(), 5);
  run_all();
  EXPECT_EQ(events, Numbers{2});
}

TEST_F(TaskTest, AllKeepsTheOrderAndTheLimit) {
  EXPECT_EQ(result_of(all(after_each({}))), Numbers());
  EXPECT_EQ(result_of(all(after_each({5, 3, 1, 4}), 2)), (Numbers{5, 3, 1, 4}));
  EXPECT_EQ(events, (Numbers{3, 1, 5, 4}));
  EXPECT_EQ(elapsed_ms(), 8);
}

TEST_F(TaskTest, AConditionWakesOnlyItsCurrentWaitersAndLater) {
  tasks.spawn(condition.wait(), [this](bool is_woken) { events.push_back(is_woken ? 1 : 0); });
  condition.notify_all();
  EXPECT_EQ(events, Numbers());
  EXPECT_FALSE(result_of(condition.wait(began + ms(3))));
  EXPECT_EQ(events, Numbers{1});
}

TEST_F(TaskTest, RetryBacksOffUntilTheDeadline) {
  EXPECT_EQ(attempt_times({.pause = ms(1), .pause_max = ms(4), .deadline = began + ms(12)},
                          ErrorCode::busy),
            (Numbers{0, 1, 3, 7, 11, 12}));
}

TEST_F(TaskTest, RetryRepeatsAnUnknownOutcomeOnlyIfIdempotent) {
  const auto attempts = [this](RetryOn on, ErrorCode code) {
    return attempt_times({.on = on, .pause = ms(1), .attempts_max = 3}, code).size();
  };
  for (const ErrorCode code : {ErrorCode::deadline_exceeded, ErrorCode::unknown_outcome}) {
    EXPECT_EQ(attempts(RetryOn::no_effect, code), 1);
    EXPECT_EQ(attempts(RetryOn::idempotent, code), 3);
  }
  EXPECT_EQ(attempts(RetryOn::idempotent, ErrorCode::corruption), 1);
  EXPECT_EQ(attempts(RetryOn::any_error, ErrorCode::corruption), 3);
}

}  // namespace
}  // namespace ostraka::port
