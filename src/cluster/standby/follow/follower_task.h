// One piece of a follower's work, as a chain of writes, fence rounds and requests. A follower runs
// one task at a time, and then chooses the next from the progress record.
//
// A failed write or round ends the task. The end is never reported while a write is in flight,
// because the next task would start from an outdated record.
//
// Threads: one reactor. `done` must not destroy the task. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/progress_store.h"
#include "cluster/standby/shards/fence_round.h"
#include "cluster/standby/source/messages.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::standby {

// Above the time in which the source answers.
inline constexpr base::Duration kDataCallDeadline = base::Duration::seconds(5);

class FollowerTask {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  using Then = std::move_only_function<void()>;

  FollowerTask(const FollowerDependencies& dependencies, OnDone done)
      : dependencies_(dependencies), done_(std::move(done)) {}
  FollowerTask(const FollowerTask&) = delete;
  FollowerTask& operator=(const FollowerTask&) = delete;
  virtual ~FollowerTask() = default;

  // `update` may run after the task is destroyed. Without `then`, the task ends after the write.
  void write(ProgressStore::Update update, std::string command = {}, Then then = nullptr);
  void fence(FenceOrder order, std::move_only_function<void(const FenceOutcome&)> then);
  // Only the first call counts. No further callback of the task runs.
  void finish(base::Status status);

  // What a fence round is waiting for; may be empty.
  [[nodiscard]] std::string holdup() const { return round_ == nullptr ? "" : round_->holdup(); }

 protected:
  [[nodiscard]] const FollowerDependencies& dependencies() const { return dependencies_; }
  [[nodiscard]] const Progress& progress() const { return dependencies_.store.progress(); }
  [[nodiscard]] bool is_writing() const { return writes_ > 0; }
  // Wraps a callback, so that it does nothing once the task has ended.
  template <typename Callback>
  [[nodiscard]] auto while_running(Callback callback) {
    return [this, alive = std::weak_ptr(alive_), run = std::move(callback)](auto&& result) mutable {
      if (!alive.expired() && !outcome_.has_value()) {
        run(std::forward<decltype(result)>(result));
      }
    };
  }

 private:
  const FollowerDependencies& dependencies_;
  OnDone done_;
  std::optional<base::Status> outcome_;
  std::size_t writes_ = 0;
  std::unique_ptr<FenceRound> round_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// The error with which a task reports FenceOutcome::lost_writes.
[[nodiscard]] base::Error lost_writes_error();

}  // namespace ostraka::standby
