#include "lab/protocols/leaderless/ports.h"

#include "base/assert.h"

#include <fmt/format.h>

namespace ostraka::lab::quorums {
namespace {

// Process clocks start at 0, which the product treats as "never".
constexpr base::Duration kUptime = base::Duration::seconds(3600);

}  // namespace

class StepExecutor::StepTimer final : public port::Timer {
 public:
  StepTimer(StepExecutor& executor, port::Closure on_fire)
      : executor_(executor), on_fire_(std::move(on_fire)) {}
  ~StepTimer() override { executor_.armed_.erase(due_); }

  void arm(base::Instant deadline) override {
    disarm();
    if (deadline != base::Instant::never()) {
      due_ = {deadline - kUptime, ++executor_.armings_};
      executor_.armed_[due_] = &on_fire_;
    }
  }
  void disarm() override { executor_.armed_.erase(due_); }

 private:
  StepExecutor& executor_;
  port::Closure on_fire_;
  Due due_;
};

base::Instant StepExecutor::now() { return now_ + kUptime; }

base::WallTime StepExecutor::wall_now() {
  return base::WallTime::from_milliseconds((now() - base::Instant()).as_milliseconds());
}

std::unique_ptr<port::Timer> StepExecutor::make_timer(port::Closure on_fire) {
  return std::make_unique<StepTimer>(*this, std::move(on_fire));
}

void StepExecutor::run_blocking(unsigned /*lane*/, port::Closure job, port::Closure done) {
  post(std::move(job));
  post(std::move(done));
}

void StepExecutor::fire_due() {
  while (!armed_.empty() && armed_.begin()->first.first <= now_) {
    port::Closure& on_fire = *armed_.extract(armed_.begin()).mapped();
    on_fire();
  }
}

base::Instant StepExecutor::end_step() {
  while (!posted_.empty() || !last_.empty()) {
    std::deque<port::Closure>& queue = posted_.empty() ? last_ : posted_;
    port::Closure closure = std::exchange(queue.front(), {});
    queue.pop_front();
    closure();
  }
  return armed_.empty() ? base::Instant::never() : armed_.begin()->first.first;
}

StoredLog::StoredLog(const Storage& storage) {
  for (const auto& [name, entry] : storage) {
    const model::LogIndex index{static_cast<std::uint64_t>(entry.list().front().integer())};
    found_.entries.push_back({.meta = {.index = index, .term = {}},
                              .payload = base::Buffer::copy(entry.list().back().text())});
  }
}

void StoredLog::append(model::ShardId /*shard*/, std::uint64_t cookie, port::LogWrite write) {
  OSTRAKA_ASSERT(!write.truncate_from.has_value(), "the journal only grows");
  appended_.push_back({.cookie = cookie, .entries = std::move(write.entries)});
}

void StoredLog::write(Effects& effects) {
  for (Appended& each : appended_) {
    if (!each.token.is_none()) {
      continue;
    }
    each.token = effects.token();
    for (const port::LogEntry& entry : each.entries) {
      const std::uint64_t index = entry.meta.index.value();
      effects.write(fmt::format("entry_{:06}", index), List{index, entry.payload.view()});
    }
  }
}

std::vector<port::LogEntry> StoredLog::take_durable(WriteToken token) {
  std::vector<port::LogEntry> entries;
  for (; !appended_.empty() && appended_.front().token <= token; appended_.pop_front()) {
    const Appended& done = appended_.front();
    entries.insert(entries.end(), done.entries.begin(), done.entries.end());
    durable_ = done.cookie;
  }
  return entries;
}

void StoredLog::notify_durable() { listener_->on_durable(durable_); }

void StoredLog::unused() { OSTRAKA_UNREACHABLE("the leaderless service only appends to its log"); }

void FrameCollector::unused() { OSTRAKA_UNREACHABLE("the leaderless service only sends frames"); }

}  // namespace ostraka::lab::quorums
