#include "platform/sim_ports/sim_executor.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim_ports {

base::Instant SimClock::local(base::Instant true_time) const {
  const std::int64_t elapsed = (std::max(true_time, true_base_) - true_base_).as_nanoseconds();
  if (rate_per_mille_ == 1000) {
    return local_base_ + base::Duration::nanoseconds(elapsed);
  }
  const auto scaled = static_cast<__int128_t>(elapsed) * rate_per_mille_ / 1000;
  return local_base_ + base::Duration::nanoseconds(static_cast<std::int64_t>(scaled));
}

base::Instant SimClock::to_true(base::Instant local_time) const {
  const std::int64_t elapsed = (local_time - local_base_).as_nanoseconds();
  if (rate_per_mille_ == 1000 && elapsed >= 0) {
    return true_base_ + base::Duration::nanoseconds(elapsed);
  }
  // Rounded up, so that the clock shows at least `local_time` then.
  const auto scaled =
      (static_cast<__int128_t>(elapsed) * 1000 + rate_per_mille_ - 1) / rate_per_mille_;
  return true_base_ + base::Duration::nanoseconds(static_cast<std::int64_t>(scaled));
}

base::WallTime SimClock::wall(base::Instant true_time) const {
  // Simulated time starts on 2026-01-01.
  constexpr std::int64_t kEpochMs = 1'767'225'600'000;
  return base::WallTime::from_milliseconds(kEpochMs + true_time.as_nanoseconds() / 1'000'000 +
                                           wall_offset_.as_milliseconds());
}

void SimClock::set_rate(base::Instant now, std::int64_t rate_per_mille) {
  OSTRAKA_ASSERT(rate_per_mille > 0, "a monotonic clock does not stand still");
  local_base_ = local(now);
  true_base_ = std::max(now, true_base_);  // a freeze goes on
  rate_per_mille_ = rate_per_mille;
}

void SimClock::freeze(base::Instant now, base::Duration span) {
  local_base_ = local(now);
  true_base_ = now + span;
  wall_offset_ = wall_offset_ - span;
  ++freezes_;
}

// Scheduled events share the timer's state and may outlive the timer. A generation counter
// identifies superseded deadlines.
class SimTimer final : public port::Timer {
 public:
  SimTimer(SimExecutor& executor, port::Closure on_fire)
      : executor_(executor), state_(std::make_shared<State>(*this, std::move(on_fire))) {}
  ~SimTimer() override { ++state_->generation; }

  void arm(base::Instant deadline) override {
    executor_.assert_owner();
    const std::uint64_t generation = ++state_->generation;
    if (deadline == base::Instant::never()) {
      return;
    }
    auto state = state_;
    state->deadline = deadline;
    state->freezes = executor_.clock_.freezes();
    executor_.run_at(
        executor_.clock_.to_true(deadline),
        [state, generation] {
          if (state->generation != generation) {
            return;
          }
          if (state->freezes != state->timer.executor_.clock_.freezes()) {
            state->timer.arm(state->deadline);
            return;
          }
          ++state->generation;
          state->on_fire();
        },
        "timer");
  }
  void disarm() override { ++state_->generation; }

 private:
  struct State {
    State(SimTimer& owner, port::Closure closure) : timer(owner), on_fire(std::move(closure)) {}
    SimTimer& timer;  // valid while the generation is current
    port::Closure on_fire;
    std::uint64_t generation = 0;
    base::Instant deadline;
    std::uint64_t freezes = 0;  // of the clock, when the timer was armed
  };
  SimExecutor& executor_;
  std::shared_ptr<State> state_;
};

SimExecutor::SimExecutor(SimScheduler& scheduler, SimClock& clock, std::uint64_t seed,
                         JobLatency latency)
    : scheduler_(scheduler),
      clock_(clock),
      owner_(scheduler.new_owner()),
      prng_(seed),
      latency_(std::move(latency)) {}

SimExecutor::SimExecutor(SimExecutor& main, std::uint64_t seed)
    : scheduler_(main.scheduler_),
      clock_(main.clock_),
      owner_(main.owner_),
      prng_(seed),
      latency_(main.latency_),
      reactor_(static_cast<std::uint8_t>(main.others_.size() + 1)) {}

SimExecutor::~SimExecutor() { scheduler_.kill(owner_); }

SimExecutor& SimExecutor::add_reactor(std::uint64_t seed) {
  OSTRAKA_ASSERT(reactor_ == 0 && others_.size() < UINT8_MAX, "the main reactor adds a few others");
  std::unique_ptr<SimExecutor> added(new SimExecutor(*this, seed));
  return *others_.emplace_back(std::move(added));
}

void SimExecutor::assert_owner() const {
  OSTRAKA_ASSERT(may_use(), "the reactor was used from another reactor");
}

base::Instant SimExecutor::now() { return clock_.local(scheduler_.now()); }

base::WallTime SimExecutor::wall_now() { return clock_.wall(scheduler_.now()); }

void SimExecutor::post(port::Closure closure) {
  assert_owner();
  post_remote(std::move(closure));
}

void SimExecutor::post_remote(port::Closure closure) {
  posted_.push_back(std::move(closure));
  schedule_turn();
}

void SimExecutor::post_end_of_turn(port::Closure closure) {
  assert_owner();
  end_of_turn_.push_back(std::move(closure));
  schedule_turn();
}

void SimExecutor::schedule_turn() {
  if (turn_scheduled_) {
    return;
  }
  turn_scheduled_ = true;
  run_at(
      scheduler_.now(),
      [this] {
        turn_scheduled_ = false;
        drain_turn();
      },
      "turn");
}

void SimExecutor::drain_turn() {
  // Work that polls for a later event would otherwise stop simulated time for good.
  constexpr std::int64_t kClosuresPerInstant = 100'000;
  for (std::int64_t done = 0; !posted_.empty(); ++done) {
    if (done == kClosuresPerInstant) {
      scheduler_.pause(owner_, scheduler_.now() + base::Duration::microseconds(done));
      schedule_turn();
      break;
    }
    port::Closure closure = std::exchange(posted_.front(), {});
    posted_.pop_front();
    closure();
  }
  // Closures posted by end-of-turn closures run in the next turn.
  for (port::Closure& closure : std::exchange(end_of_turn_, {})) {
    closure();
  }
}

void SimExecutor::run_at(base::Instant true_time, port::Closure closure, const char* what) {
  scheduler_.schedule(true_time, owner_, std::move(closure), what, reactor_);
}

std::unique_ptr<port::Timer> SimExecutor::make_timer(port::Closure on_fire) {
  return std::make_unique<SimTimer>(*this, std::move(on_fire));
}

void SimExecutor::run_blocking(unsigned lane, port::Closure job, port::Closure done) {
  assert_owner();
  const base::Duration cost =
      latency_ ? latency_(lane) : base::Duration::microseconds(prng_.between(50, 500));
  base::Instant& free = lane_free_[lane];
  free = std::max(free, scheduler_.now()) + cost;
  run_at(free, [this, job = std::move(job), done = std::move(done)]() mutable {
    job();
    // The completion is a separate event, so that a crash can occur between the job and its
    // callback.
    run_at(scheduler_.now() + base::Duration::microseconds(prng_.between(1, 20)), std::move(done),
           "job done");
  });
}

}  // namespace ostraka::sim_ports
