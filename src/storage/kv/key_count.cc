#include "storage/kv/key_count.h"

#include "port/engine_cache.h"
#include "storage/kv/state_machine.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

// The time budget of a step. The number of keys per step adapts to the duration of the previous
// step, because keys on disk take longer.
constexpr base::Duration kStepMax = base::Duration::milliseconds(1);
constexpr std::size_t kKeysPerStepMin = 50;
constexpr std::size_t kKeysPerStepMax = 2000;
// Up to this many keys are counted synchronously.
constexpr std::size_t kKeysAtOnce = 1000;
constexpr base::Duration kStepInterval = base::Duration::milliseconds(20);
constexpr base::Duration kScanInterval = base::Duration::seconds(5);
// Pauses, as multiples of the preceding work. More frequent steps would show in p99 latency.
constexpr std::int64_t kPauseInFirstScan = 20;
constexpr std::int64_t kPauseInScan = 400;
constexpr std::int64_t kPauseBetweenScans = 50;
// A multiple of the time waited for the disk, which the clients need too.
constexpr std::int64_t kPauseAfterFetches = 4;

base::Duration times(base::Duration duration, std::int64_t factor) {
  return base::Duration::nanoseconds(duration.as_nanoseconds() * factor);
}

}  // namespace

KeyCounter::KeyCounter(port::Executor& executor, std::vector<CountedKeys> keyspaces, Source source)
    : executor_(executor),
      keyspaces_(std::move(keyspaces)),
      source_(std::move(source)),
      scan_(begin()),
      counted_(keyspaces_.size()),
      timer_(executor.make_timer([this] { on_timer(); })) {
  timer_->arm(executor_.now() + kStepInterval);
}

KeyCounter::~KeyCounter() = default;

KeyCounter::Scan KeyCounter::begin() const {
  return {
      .counts = std::vector<KeyCount>(keyspaces_.size()), .keyspace = 0, .next = {}, .took = {}};
}

bool KeyCounter::step(Scan& scan, std::size_t keys_max) {
  StateMachine* const machine = source_();
  while (machine != nullptr && keys_max > 0 && scan.keyspace < keyspaces_.size()) {
    const CountedKeys& keys = keyspaces_[scan.keyspace];
    scan.next = std::max(scan.next, keys.lower);
    const auto examined = machine->count_keys(keys.keyspace, scan.next, keys_max,
                                              scan.counts[scan.keyspace], keys.upper);
    if (!examined.has_value()) {
      return false;
    }
    keys_max -= std::min(keys_max, *examined);
    if (scan.next.empty()) {
      ++scan.keyspace;
    }
  }
  return scan.keyspace == keyspaces_.size();
}

void KeyCounter::on_timer() {
  const base::Instant start = executor_.now();
  step_began_ = std::min(step_began_, start);
  bool whole = false;
  if (StateMachine* const machine = source_(); machine != nullptr) {
    Scan next = scan_;
    if (!cold_.attempt(
            machine->engine(), [&] { whole = step(next, keys_per_step_); },
            [this] { on_timer(); })) {
      return;
    }
    scan_ = std::move(next);
  }
  const base::Instant end = executor_.now();
  const base::Duration took = end - start;
  const base::Duration waited = start - std::exchange(step_began_, base::Instant::never());
  scan_.took = scan_.took + took;
  if (took > kStepMax) {
    keys_per_step_ = std::max(keys_per_step_ / 2, kKeysPerStepMin);
  } else if (times(took, 2) < kStepMax) {
    keys_per_step_ = std::min(keys_per_step_ * 2, kKeysPerStepMax);
  }
  if (whole) {
    counted_ = scan_.counts;
    has_counted_ = true;
    timer_->arm(end + std::max(kScanInterval, times(scan_.took, kPauseBetweenScans)));
    scan_ = begin();
    return;
  }
  timer_->arm(end + std::max({kStepInterval, times(waited, kPauseAfterFetches),
                              times(took, has_counted_ ? kPauseInScan : kPauseInFirstScan)}));
}

std::vector<KeyCount> KeyCounter::counts() {
  port::EngineMisses misses;  // left to the background scan
  const port::EngineCache::Mode memory_only(&misses);
  Scan now = begin();
  if (step(now, kKeysAtOnce)) {
    return now.counts;
  }
  std::vector<KeyCount> counts = has_counted_ ? counted_ : scan_.counts;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    if (i < now.keyspace || now.counts[i].keys > counts[i].keys) {
      counts[i] = now.counts[i];
    }
  }
  return counts;
}

}  // namespace ostraka::kv
