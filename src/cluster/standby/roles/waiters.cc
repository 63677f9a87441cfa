#include "cluster/standby/roles/waiters.h"

namespace ostraka::standby {
namespace {

// Short, because clients cannot write while a switchover waits.
constexpr base::Duration kWaitersPoll = base::Duration::milliseconds(4);

}  // namespace

Waiters::Waiters(port::Executor& executor)
    : executor_(executor), timer_(executor.make_timer([this] { poll(); })) {}

void Waiters::until(Condition condition, base::Duration limit, port::Closure then) {
  waiting_.push_back({.condition = std::move(condition),
                      .deadline = executor_.now() + limit,
                      .then = std::move(then)});
  timer_->arm(executor_.now());
}

void Waiters::poll() {
  timer_->arm(executor_.now() + kWaitersPoll);
  for (Waiting& each : std::exchange(waiting_, {})) {
    if (executor_.now() >= each.deadline || each.condition()) {
      each.then();
    } else {
      waiting_.push_back(std::move(each));
    }
  }
  if (waiting_.empty()) {
    timer_->disarm();
  }
}

void Waiters::stop() {
  for (Waiting& each : std::exchange(waiting_, {})) {
    each.then();
  }
  timer_->disarm();
}

}  // namespace ostraka::standby
