#include "router/internal/cluster_session.h"

#include "codec/operation.h"

#include <utility>

namespace ostraka::router {
namespace {

// Asked, not told: to be told, every call of every connection would have to pass by here again.
constexpr base::Duration kHeldLookAgain = base::Duration::microseconds(500);

}  // namespace

ClusterSession::~ClusterSession() {
  if (alive_ != nullptr) {
    *alive_ = nullptr;
  }
  for (Call* call : std::exchange(held_, {})) {
    call->complete(base::fail(base::ErrorCode::cancelled));
  }
}

// Whoever uses databases 0 to 15 pays for one look at the command.
void ClusterSession::submit(Call& call) {
  const bool is_mixed =
      coordinator_.context.has_keyspaces() && mixes_keyspaces(call.command.view());
  if (held_.empty() && ((!is_mixed && !has_passed_mixed_) || may_pass(is_mixed))) [[likely]] {
    pass_on(call, is_mixed);
    return;
  }
  held_.push_back(&call);
  if (held_.size() == 1) {
    look_later();
  }
}

bool ClusterSession::may_pass(bool is_mixed) {
  const bool is_idle = passed_on() == 0;
  has_passed_mixed_ = has_passed_mixed_ && !is_idle;
  return is_idle || (!is_mixed && !has_passed_mixed_) || coordinator_.context.stopped();
}

void ClusterSession::pass_on(Call& call, bool is_mixed) {
  if (!is_mixed && !model::is_partitioned(codec::first_keyspace(call.command.view()))) {
    home_->submit(call);
    return;
  }
  if (sharded_ == nullptr) {
    sharded_ = std::make_unique<ShardedSession>(coordinator_);
  }
  has_passed_mixed_ = is_mixed;
  sharded_->submit(call);
}

void ClusterSession::look_later() {
  if (alive_ == nullptr) {
    alive_ = std::make_shared<ClusterSession*>(this);
  }
  coordinator_.errands.after(kHeldLookAgain, [alive = alive_] {
    if (*alive != nullptr) {
      (*alive)->pass_held();
    }
  });
}

// A call may end at once, and its client the session.
void ClusterSession::pass_held() {
  const std::shared_ptr<ClusterSession*> alive = alive_;
  while (*alive != nullptr && !held_.empty()) {
    Call& call = *held_.front();
    const bool is_mixed = mixes_keyspaces(call.command.view());
    if (!may_pass(is_mixed)) {
      look_later();
      return;
    }
    held_.pop_front();
    pass_on(call, is_mixed);
  }
}

}  // namespace ostraka::router
