#include "storage/kv/apply/long_work.h"

#include "base/assert.h"
#include "base/fiber.h"
#include "base/hash.h"
#include "port/engine_cache.h"
#include "storage/kv/state/write_buffer.h"

#include <algorithm>
#include <tuple>

namespace ostraka::kv {
namespace {

// A slice touches about as many rows as fit in one batch of writes. By default it takes 10 to
// 30 ms, far less than an election timeout. Simulations with small buffers get many suspensions.
constexpr std::size_t kBytesPerStep = 64;
constexpr std::size_t kSliceStepsMin = 16;
constexpr std::size_t kSliceStepsMax = 16'384;
// Work beyond this many steps may take long enough to make clients miss their deadlines.
constexpr std::int64_t kStepsOfLongCommand = 65'536;
// A reader that was cancelled does not say so. Its work may be stopped after this time.
constexpr base::Duration kPatience = base::Duration::seconds(1);
// With more long commands waiting, some repeat their trial.
constexpr std::size_t kLongCommandsMax = 64;
// The capacity that a spare runner keeps for commands and results.
constexpr std::size_t kRunnerBytesKept = std::size_t{64} << 10;

std::int64_t slice_steps_of(const StateMachineOptions& options) {
  return static_cast<std::int64_t>(
      options.write_behind_bytes == 0
          ? kSliceStepsMax
          : std::clamp(options.write_behind_bytes / kBytesPerStep, kSliceStepsMin, kSliceStepsMax));
}

void clear_and_trim(std::string& text) {
  text.clear();
  if (text.capacity() > kRunnerBytesKept) {
    text.shrink_to_fit();
  }
}

}  // namespace

struct LongWork::Runner {
  static void run_jobs(void* argument) {
    for (Runner& runner = *static_cast<Runner*>(argument);; runner.fiber.leave()) {
      runner.outcome = runner.job(runner.command, runner.results);
    }
  }

  // Most work ends in its first slice, so all shards of a thread share one stack.
  static thread_local std::unique_ptr<Runner> spare_;

  base::Fiber fiber{&Runner::run_jobs, this};
  Job job;
  std::string command;
  std::string results;
  std::optional<base::Status> outcome;
};

thread_local std::unique_ptr<LongWork::Runner> LongWork::Runner::spare_;
constinit thread_local LongWork* LongWork::running_ = nullptr;

LongWork::LongWork(const AppliedState& applied, const WriteBuffer& buffer,
                   const StateMachineOptions& options)
    : applied_(applied),
      buffer_(buffer),
      options_(options),
      slice_steps_(slice_steps_of(options)) {}

LongWork::~LongWork() { OSTRAKA_ASSERT(!is_open(), "work is stopped while its state exists"); }

std::unexpected<base::Error> LongWork::stopped() {
  return base::fail(base::ErrorCode::not_in_memory, "the work was stopped");
}

std::unexpected<base::Error> LongWork::later() {
  port::EngineMisses* const misses = port::EngineCache::table_misses();
  if (misses != nullptr) {
    misses->push_back({.lower = {}, .is_pause = true});
  }
  return base::fail(misses != nullptr ? base::ErrorCode::not_in_memory : base::ErrorCode::busy,
                    "the shard is executing a long command");
}

bool LongWork::has_missed() {
  const port::EngineMisses* const misses = port::EngineCache::table_misses();
  return misses != nullptr && !misses->empty();
}

// Nothing thread-local is used after a suspension, because stop() may resume on another thread.
void LongWork::end_slice() {
  LongWork* const work = running_;
  const bool is_entry = work != nullptr && work->has_entry();
  if (work != nullptr && work->pace_ == Pace::stopping) {
    return;
  }
  if (!is_entry && port::EngineCache::table_misses() == nullptr) {
    steps_left_ = kUnlimited;  // the caller would not call again
  } else if (!is_entry && work != nullptr && has_missed()) {
    work->pace_ = Pace::stopping;  // a later slice would not know that the result lacks data
  } else if (work != nullptr) {
    std::ignore = later();
    work->suspend();
  }
}

void LongWork::suspend() {
  if (++suspensions_ * slice_steps_ >= kStepsOfLongCommand) {
    progresses_until_ = now() + kPatience;
  }
  runner_->fiber.leave();
}

bool LongWork::wait() {
  LongWork& work = *running_;
  if (work.pace_ == Pace::slices) {
    work.suspend();
  }
  return work.pace_ == Pace::slices;
}

base::Instant LongWork::now() const { return options_.now ? options_.now() : base::Instant(); }

bool LongWork::is_blocking() {
  if (is_open() && !has_entry() && now() >= abandoned_at_) {
    stop();
  }
  return is_open();
}

bool LongWork::is_blocking_entry() {
  const bool blocks = is_open() && !has_entry() && is_blocking();
  entry_waits_until_ = blocks ? now() + kPatience : base::Instant();
  return blocks;
}

bool LongWork::is_entry_waiting() const {
  return entry_waits_until_ != base::Instant() && now() < entry_waits_until_;
}

std::unexpected<base::Error> LongWork::note_long(base::ByteView command) {
  if (has_missed()) {
    return stopped();  // a pause would not count the fetch
  }
  if (long_commands_.size() == kLongCommandsMax) {
    long_commands_.erase(long_commands_.begin());
  }
  long_commands_.push_back(base::hash64(command));
  return later();
}

bool LongWork::take_long(base::ByteView command) {
  const auto found = std::ranges::find(long_commands_, base::hash64(command));
  if (found == long_commands_.end()) {
    return false;
  }
  if (!is_entry_waiting()) {
    long_commands_.erase(found);
  }
  return true;
}

void LongWork::begin(Owner owner, Job job) {
  OSTRAKA_ASSERT(!is_open() && job != nullptr, "one piece of work at a time");
  before_ = position();
  owner_ = owner;
  suspensions_ = 0;
  runner_ = Runner::spare_ != nullptr ? std::move(Runner::spare_) : std::make_unique<Runner>();
  runner_->job = std::move(job);
}

void LongWork::enter(Pace pace) {
  if (runner_->outcome.has_value()) {
    return;
  }
  // The work would mix rows from before and after a reopening of the engine.
  pace_ = has_suspended() && !buffer_.check_epoch().has_value() ? Pace::stopping : pace;
  const std::int64_t steps = pace_ == Pace::slices ? slice_steps_ : kUnlimited;
  const std::int64_t outer_steps = std::exchange(steps_left_, pace_ == Pace::stopping ? -1 : steps);
  LongWork* const outer = std::exchange(running_, this);
  runner_->fiber.enter();
  running_ = outer;
  steps_left_ = outer_steps;
  if (pace_ == Pace::stopping) {
    OSTRAKA_ASSERT(runner_->outcome.has_value(), "work that is stopping is not suspended");
    const base::Status epoch = buffer_.check_epoch();
    runner_->outcome = epoch.has_value() ? stopped() : epoch;
  }
}

base::Status LongWork::close() {
  std::optional<base::Status> ended = std::exchange(runner_->outcome, std::nullopt);
  base::Status outcome = ended.has_value() ? *std::move(ended) : stopped();
  runner_->job = nullptr;
  clear_and_trim(runner_->command);
  clear_and_trim(runner_->results);
  Runner::spare_ = std::move(runner_);
  owner_ = nullptr;
  return outcome;
}

std::optional<base::Status> LongWork::begin_entry(Job job) {
  begin(this, std::move(job));
  return resume_entry();
}

std::optional<base::Status> LongWork::resume_entry() {
  OSTRAKA_ASSERT(has_entry(), "an entry has begun");
  enter(Pace::slices);
  return runner_->outcome.has_value() ? std::optional(close()) : std::nullopt;
}

base::Status LongWork::run(Owner owner, base::ByteView command, std::string& results, Job job) {
  if (!is_owned_by(owner)) {
    if (is_open() || is_entry_waiting()) {
      return later();
    }
    begin(owner, std::move(job));
    runner_->command = command;
  }
  enter(Pace::slices);
  if (!runner_->outcome.has_value()) {
    abandoned_at_ = options_.now ? now() + kPatience : base::Instant();
    return base::fail(base::ErrorCode::not_in_memory, "the work is suspended");
  }
  // A cancelled reader's address may have been reused.
  if (has_suspended() && runner_->command != command) {
    std::ignore = close();
    return later();
  }
  if (results.empty() && runner_->results.size() > kRunnerBytesKept) {
    results.swap(runner_->results);
  } else {
    results.append(runner_->results);
  }
  return close();
}

void LongWork::settle() { has_entry() ? enter(Pace::to_end) : stop(); }

void LongWork::stop() {
  if (is_open()) {
    enter(Pace::stopping);
    std::ignore = close();
  }
}

}  // namespace ostraka::kv
