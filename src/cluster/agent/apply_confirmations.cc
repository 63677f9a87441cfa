#include "cluster/agent/apply_confirmations.h"

#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kRetryInterval = base::Duration::milliseconds(50);

}  // namespace

ApplyConfirmations::ApplyConfirmations(port::Executor& executor, Send send)
    : executor_(executor), send_(std::move(send)), retry_timer_(executor.make_timer([this] {
        for (Wait& wait : std::exchange(delayed_, {})) {
          ask(std::move(wait));
        }
      })) {}

void ApplyConfirmations::wait_for(std::vector<ShardStep> confirmations, OnDone on_done) {
  ask({.unconfirmed = std::move(confirmations),
       .deadline = executor_.now() + kApplyLagMax,
       .on_done = std::move(on_done)});
}

void ApplyConfirmations::stop() {
  is_stopped_ = true;
  retry_timer_->disarm();
  for (Wait& wait : std::exchange(delayed_, {})) {
    wait.on_done(base::fail(base::ErrorCode::shutting_down));
  }
}

void ApplyConfirmations::ask(Wait wait) {
  if (wait.unconfirmed.empty()) {
    wait.on_done({});
    return;
  }
  const ShardStep step = wait.unconfirmed.back();
  send_(step, [this, asked = std::move(wait)](const base::Result<std::string>& reply) mutable {
    on_reply(std::move(asked), reply);
  });
}

void ApplyConfirmations::on_reply(Wait wait, const base::Result<std::string>& reply) {
  if (reply.has_value()) {
    wait.unconfirmed.pop_back();
    ask(std::move(wait));
    return;
  }
  if (reply.error().code != base::ErrorCode::snapshot_required || is_stopped_) {
    wait.on_done(std::unexpected(reply.error()));
    return;
  }
  if (executor_.now() >= wait.deadline) {
    wait.on_done(base::fail(base::ErrorCode::invalid_argument,
                            "the target replica has not applied its log yet: try again later"));
    return;
  }
  if (delayed_.empty()) {
    retry_timer_->arm(executor_.now() + kRetryInterval);
  }
  delayed_.push_back(std::move(wait));
}

}  // namespace ostraka::cluster
