#include "cluster/standby/lock/lock_seizure.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {

LockSeizure::LockSeizure(const HttpPorts& ports, const Options& options, const Pairing& pairing,
                         OnDone done)
    : executor_(ports.executor),
      store_(ports, options, pairing),
      taken_(LockState::of(pairing, LockPhase::taken)),
      done_(std::move(done)),
      pause_timer_(executor_.make_timer([this] { read(); })),
      deadline_timer_(executor_.make_timer(
          [this] { std::exchange(done_, nullptr)(std::unexpected(obstacle_)); })) {
  deadline_timer_->arm(executor_.now() + kLockSeizureTime);
  read();
}

void LockSeizure::read() {
  store_.read(std::nullopt, [this](const base::Result<LockView>& view) {
    view.has_value() ? on_view(*view) : repeat(view.error());
  });
}

void LockSeizure::on_view(const LockView& view) {
  if (view.state.has_value() && view.state->supersedes(taken_.term)) {
    if (view.holders == 0) {
      std::exchange(done_, nullptr)({});
    } else {
      repeat({base::ErrorCode::busy, "a node of the primary holds the lock until its lease ends"});
    }
    return;
  }
  LockState taken = taken_;
  if (view.state.has_value() && view.state->term == taken.term) {
    taken.epoch = std::max(taken.epoch, view.state->epoch);  // the standby may have missed a change
  }
  store_.advance(view, taken, [this](const base::Result<bool>& written) {
    written.has_value() ? read() : repeat(written.error());
  });
}

void LockSeizure::repeat(base::Error obstacle) {
  obstacle_ = std::move(obstacle);
  pause_timer_->arm(executor_.now() + base::Duration::milliseconds(100));
}

}  // namespace ostraka::standby
