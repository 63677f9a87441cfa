#include "platform/net/reactor.h"

#include "base/assert.h"
#include "platform/net/internal/file_ring.h"
#include "platform/net/internal/socket_batch.h"

#include <algorithm>
#include <cstddef>
#include <ctime>
#include <optional>
#include <span>
#include <utility>

namespace ostraka::net {
namespace {

// An end-of-turn closure may post another for the same turn. After this many rounds the rest waits
// for the next turn, so that I/O is not starved.
constexpr int kEndOfTurnRoundsMax = 8;

std::int64_t read_clock(clockid_t clock) {
  timespec time = {};
  ::clock_gettime(clock, &time);
  return static_cast<std::int64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

}  // namespace

Reactor::Reactor(ReactorOptions options) : options_(options) {}

Reactor::~Reactor() {
  signals_.reset();
  pool_.shut_down();
  ring_.reset();
  // Closures may own streams and timers, so destroy them while the other members still exist.
  posted_.clear();
  end_of_turn_.clear();
  writes_.clear();
  remote_.clear();
  retired_.clear();
}

base::Instant Reactor::now() {
  return base::Instant::from_nanoseconds(read_clock(CLOCK_MONOTONIC));
}

base::WallTime Reactor::wall_now() {
  return base::WallTime::from_milliseconds(read_clock(CLOCK_REALTIME) / 1'000'000);
}

void Reactor::assert_owner() const {
  OSTRAKA_ASSERT(owner_ == std::thread::id() || owner_ == std::this_thread::get_id(),
                 "the reactor was used from another thread");
}

void Reactor::post(port::Closure closure) {
  assert_owner();
  posted_.push_back(std::move(closure));
}

void Reactor::post_end_of_turn(port::Closure closure) {
  assert_owner();
  end_of_turn_.push_back(std::move(closure));
}

void Reactor::post_remote(port::Closure closure) {
  // No wakeup is lost: either the loop sees the closure before it sleeps, or this thread sees that
  // the loop is sleeping. Both atomics are sequentially consistent.
  remote_.push(std::move(closure));
  if (sleeping_.exchange(false)) {
    poller_.wake();
  }
}

std::unique_ptr<port::Timer> Reactor::make_timer(port::Closure on_fire) {
  assert_owner();
  return timers_.make(std::move(on_fire));
}

void Reactor::run_blocking(unsigned lane, port::Closure job, port::Closure done) {
  assert_owner();
  OSTRAKA_ASSERT(ring_ == nullptr || !ring_->is_busy(lane),
                 "a lane used for writes runs no other jobs");
  pool_.submit(lane, [this, run = std::move(job), then = std::move(done)]() mutable {
    run();
    run = {};
    post_remote(std::move(then));
  });
}

base::Status Reactor::open_ring() {
  assert_owner();
  OSTRAKA_ASSIGN(sockets_, internal::SocketBatch::open());
  OSTRAKA_ASSIGN(ring_, internal::FileRing::open(poller_));
  return {};
}

void Reactor::write_durably(unsigned lane, port::DurableWrite& write, port::Closure done) {
  assert_owner();
  writes_.push_back({.lane = lane, .write = &write, .done = std::move(done)});
}

bool Reactor::can_read() const { return ring_ != nullptr && ring_->can_read(); }

void Reactor::read(int descriptor, std::uint64_t offset, std::size_t size, OnRead done) {
  assert_owner();
  OSTRAKA_ASSERT(ring_ != nullptr, "file reads need a ring");
  ring_->add_read(
      {.descriptor = descriptor, .offset = offset, .size = size, .done = std::move(done)});
}

void Reactor::begin_writes() {
  for (QueuedWrite& queued : writes_) {
    if (ring_ != nullptr && ring_->submit(queued.lane, *queued.write, queued.done)) {
      ++stats_.ring_writes;
    } else {
      Executor::write_durably(queued.lane, *queued.write, std::move(queued.done));
    }
  }
  writes_.clear();
}

void Reactor::run() {
  owner_ = std::this_thread::get_id();
  while (!stop_.load(std::memory_order_relaxed)) {
    turn(base::Instant::never());
  }
  stop_ = false;
  owner_ = std::thread::id();
}

bool Reactor::run_until(const std::function<bool()>& done, base::Duration limit) {
  const base::Instant end = now() + limit;
  bool is_done = done();
  while (!is_done && now() < end) {
    turn(end);
    is_done = done();
  }
  return is_done;
}

void Reactor::stop() {
  stop_ = true;
  poller_.wake();
}

void Reactor::lend(const std::function<void()>& wait) {
  assert_owner();
  const std::thread::id owner = std::exchange(owner_, {});
  const base::Instant began = now();
  wait();
  owner_ = owner;
  const base::Duration stopped = now() - began;
  ++stats_.stops;
  stats_.stopped = stats_.stopped + stopped;
  turn_began_ = turn_began_ + stopped;  // the wait is not this reactor's work
}

void Reactor::on_signals(std::vector<int> signals, std::move_only_function<void(int)> on_signal) {
  signals_ =
      std::make_unique<internal::SignalHook>(poller_, std::move(signals), std::move(on_signal));
}

void Reactor::flush_at_end(internal::TurnOutput& output, bool first) {
  outputs_[first ? 0 : 1].push_back(&output);
}

void Reactor::cancel_flush(internal::TurnOutput& output) {
  for (std::vector<internal::TurnOutput*>& outputs : outputs_) {
    std::ranges::replace(outputs, &output, static_cast<internal::TurnOutput*>(nullptr));
  }
}

void Reactor::resume_next_turn(internal::PollHandler& handler) { resumed_.push_back(&handler); }

void Reactor::cancel_resume(internal::PollHandler& handler) {
  std::ranges::replace(resumed_, &handler, static_cast<internal::PollHandler*>(nullptr));
}

void Reactor::retire(std::unique_ptr<internal::PollHandler> object) {
  retired_.push_back(std::move(object));
}

base::Duration Reactor::wait_limit(base::Instant wake_at) {
  if (!posted_.empty() || !end_of_turn_.empty() || !outputs_[0].empty() || !outputs_[1].empty() ||
      !writes_.empty() || !retired_.empty() || !resumed_.empty() || !remote_.empty() ||
      (ring_ != nullptr && ring_->has_due_reads())) {
    return {};
  }
  const base::Instant next = std::min(wake_at, timers_.next_deadline());
  if (next == base::Instant::never()) {
    return base::Duration::nanoseconds(-1);
  }
  return std::max(next - now(), base::Duration());
}

void Reactor::turn(base::Instant wake_at) {
  sleeping_.store(true);
  poller_.wait(wait_limit(wake_at));
  sleeping_.store(false);
  turn_began_ = now();
  poller_.dispatch(socket_batch());
  run_resumed();
  run_ended_file_calls();
  run_remote();
  timers_.fire_due(turn_began_);
  run_posted();
  end_turn();
  const base::Duration took = now() - turn_began_;
  ++stats_.turns;
  stats_.slow_turns += took > options_.slow_turn ? 1U : 0U;
  stats_.longest_turn = std::max(stats_.longest_turn, took);
  stats_.busy = stats_.busy + took;
}

void Reactor::run_resumed() {
  const std::size_t count = resumed_.size();  // handlers added meanwhile wait for the next turn
  for (std::size_t i = 0; i < count; ++i) {
    if (internal::PollHandler* handler = resumed_[i]; handler != nullptr) {
      resumed_[i] = nullptr;
      handler->on_resumed();
    }
  }
  resumed_.erase(resumed_.begin(), resumed_.begin() + static_cast<std::ptrdiff_t>(count));
}

// Runs even if the poller reported no event. The kernel posts a completion by interrupting the
// wait, and waiting again just for the event would cost one system call per write.
void Reactor::run_ended_file_calls() {
  if (ring_ == nullptr) {
    return;
  }
  for (unsigned left = ring_->ended(); left > 0; --left) {
    std::optional<internal::FileRing::Ended> ended = ring_->take_ended();
    if (ended.has_value() && ended->has_status) {
      ended->done();
    } else if (ended.has_value()) {
      Executor::write_durably(ended->lane, *ended->write, std::move(ended->done));
    }
  }
  ring_->finish_reads();
}

void Reactor::run_remote() {
  if (remote_.empty()) {
    return;
  }
  remote_.take_all(scratch_);
  for (port::Closure& closure : scratch_) {
    closure();
  }
  scratch_.clear();
}

void Reactor::run_posted() {
  if (posted_.empty()) {
    return;
  }
  scratch_.swap(posted_);
  for (port::Closure& closure : scratch_) {
    closure();
  }
  scratch_.clear();
}

void Reactor::end_turn() {
  for (int round = 0; round < kEndOfTurnRoundsMax && !end_of_turn_.empty(); ++round) {
    scratch_.swap(end_of_turn_);
    for (port::Closure& closure : scratch_) {
      closure();
    }
    scratch_.clear();
  }
  // Peers first, because a follower's path to its disk is longer than the local path. Client
  // replies go last, so that they do not delay the disk.
  flush_outputs(outputs_[0]);
  begin_writes();
  if (ring_ != nullptr) {
    stats_.ring_reads += ring_->submit_reads();
  }
  flush_outputs(outputs_[1]);
  retired_.clear();
}

internal::SocketBatch* Reactor::socket_batch() {
  return sockets_ != nullptr && !sockets_->is_refused() ? sockets_.get() : nullptr;
}

void Reactor::flush_outputs(std::vector<internal::TurnOutput*>& outputs) {
  while (!outputs.empty()) {
    std::erase(outputs, nullptr);
    const std::size_t count = std::min(outputs.size(), internal::SocketBatch::kCallsMax);
    internal::SocketBatch* const batch = count > 1 ? socket_batch() : nullptr;
    std::span<const int> sent;
    if (batch != nullptr) {
      for (std::size_t i = 0; i < count; ++i) {
        outputs[i]->add_send(*batch);
      }
      sent = batch->run();
    }
    // Iterate by index: a broken stream calls its handler, which may write to other streams or
    // close them.
    for (std::size_t i = 0; i < count; ++i) {
      internal::TurnOutput* const output = std::exchange(outputs[i], nullptr);
      if (output != nullptr && batch != nullptr) {
        output->on_sent(sent[i]);
      } else if (output != nullptr) {
        output->flush();
      }
    }
    outputs.erase(outputs.begin(), outputs.begin() + static_cast<std::ptrdiff_t>(count));
  }
}

}  // namespace ostraka::net
