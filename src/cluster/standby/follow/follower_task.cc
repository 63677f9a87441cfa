#include "cluster/standby/follow/follower_task.h"

namespace ostraka::standby {

void FollowerTask::write(ProgressStore::Update update, std::string command, Then then) {
  ++writes_;
  dependencies_.store.write(
      std::move(update), std::move(command),
      [this, alive = std::weak_ptr(alive_), next = std::move(then)](base::Status status) mutable {
        if (alive.expired()) {
          return;
        }
        --writes_;
        if (outcome_.has_value() || !status.has_value() || next == nullptr) {
          finish(std::move(status));
        } else {
          next();
        }
      });
}

void FollowerTask::fence(FenceOrder order,
                         std::move_only_function<void(const FenceOutcome&)> then) {
  round_ = std::make_unique<FenceRound>(
      dependencies_.executor, dependencies_.router, dependencies_.store, std::move(order),
      while_running(
          [this, next = std::move(then)](const base::Result<FenceOutcome>& outcome) mutable {
            outcome.has_value() ? next(*outcome) : finish(std::unexpected(outcome.error()));
          }));
}

void FollowerTask::finish(base::Status status) {
  if (!outcome_.has_value()) {
    outcome_ = std::move(status);
  }
  if (writes_ == 0 && done_ != nullptr) {
    std::exchange(done_, nullptr)(*outcome_);
  }
}

base::Error lost_writes_error() {
  return {base::ErrorCode::history_diverged,
          "an unsafe recovery of this cluster may have lost changes"};
}

}  // namespace ostraka::standby
