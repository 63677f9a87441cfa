#include "replication/replica/proposals/group_commit.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// With fewer commands in flight there is little to share, and a few clients would wait for each
// other.
constexpr std::uint64_t kLoadedCommands = 4;
// Bridges the moments between two batches at which nothing is in flight.
constexpr base::Duration kLoadedPeriod = base::Duration::milliseconds(5);

}  // namespace

GroupCommit::Member::Member(GroupCommit& group, std::move_only_function<void(Release)> on_release)
    : group_(group), on_release_(std::move(on_release)) {}

GroupCommit::Member::~Member() {
  withdraw();
  limit_in_flight(0);
}

void GroupCommit::Member::add(std::uint64_t commands, std::size_t bytes) {
  if (!is_waiting()) {
    position_ = group_.waiting_.size();
    group_.waiting_.push_back(this);
    ++group_.waiting_shards_;
  }
  commands_ += commands;
  bytes_ += bytes;
  group_.waiting_commands_ += commands;
  group_.waiting_bytes_ += bytes;
  group_.decide_at_end_of_turn();
}

void GroupCommit::Member::withdraw() {
  if (is_waiting()) {
    group_.waiting_[position_] = nullptr;
    --group_.waiting_shards_;
    group_.waiting_commands_ -= std::exchange(commands_, 0);
    group_.waiting_bytes_ -= std::exchange(bytes_, 0);
  }
}

void GroupCommit::Member::on_proposed(std::uint64_t commands) {
  in_flight_ = in_flight() + commands;
  epoch_ = group_.epoch_;
  group_.in_flight_ += commands;
}

void GroupCommit::Member::limit_in_flight(std::uint64_t commands) {
  if (commands >= in_flight()) {
    return;
  }
  group_.in_flight_ -= std::exchange(in_flight_, commands) - commands;
  if (group_.is_delaying_) {
    group_.decide_at_end_of_turn();
  }
}

GroupCommit::GroupCommit(port::Executor& executor, const Options& options)
    : executor_(executor),
      delay_max_(options.batch_delay_max),
      bytes_max_(options.batch_delay_bytes_max),
      timer_(executor.make_timer([this] { on_timeout(); })) {}

// Posts twice, because the routers submit the commands of local clients at the end of the turn. If
// the decision came first, those commands would wait for the forwarded commands of their own turn.
void GroupCommit::decide_at_end_of_turn() {
  if (std::exchange(is_scheduled_, true)) {
    return;
  }
  executor_.post_end_of_turn([this, alive = alive_]() mutable {
    if (*alive) {
      executor_.post_end_of_turn([this, still_alive = std::move(alive)] {
        if (*still_alive) {
          decide();
        }
      });
    }
  });
}

void GroupCommit::decide() {
  is_scheduled_ = false;
  const auto is_only_user = [this](const Member* member) {
    return member != nullptr && member->in_flight() == in_flight_;
  };
  const bool is_shared = waiting_shards_ > 1 || std::ranges::none_of(waiting_, is_only_user);
  const bool is_busy = in_flight_ >= kLoadedCommands && is_shared && waiting_shards_ > 0;
  const bool may_wait = !is_overdue_ && waiting_bytes_ < bytes_max_;
  if (is_busy && may_wait && waiting_commands_ < in_flight_) {
    if (!std::exchange(is_delaying_, true)) {
      timer_->arm(executor_.now() + delay_max_);
    }
    return;
  }
  release(is_busy || is_delaying_ ? Release::together : Release::unloaded);
}

// What is still in flight is slow, and may never commit. If it continued to count, one shard
// without a quorum would delay every write of the other shards.
void GroupCommit::on_timeout() {
  ++epoch_;
  in_flight_ = 0;
  is_overdue_ = true;
  decide_at_end_of_turn();
}

void GroupCommit::release(Release how) {
  is_overdue_ = false;
  if (std::exchange(is_delaying_, false)) {
    timer_->disarm();
  }
  if (how == Release::together) {
    loaded_until_ = executor_.now() + kLoadedPeriod;
  }
  // A callback may add or withdraw members. Those that it adds wait for the next decision.
  const std::size_t count = waiting_.size();
  for (std::size_t i = 0; i < count; ++i) {
    if (Member* const member = waiting_[i]; member != nullptr) {
      member->withdraw();
      member->on_release_(how);
    }
  }
  std::erase(waiting_, nullptr);
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    waiting_[i]->position_ = i;
  }
}

}  // namespace ostraka::replica
