#include "kv/apply/overlay.h"

#include <utility>

namespace ostraka::kv {

Overlay::Overlay(ShardState& state)
    : state_(state),
      keyspaces_(state.keyspaces),
      batch_(state.engine.new_batch()),
      deadline_min_(state.deadline_min) {}

Overlay::Turn::Turn(Overlay& overlay, base::WallTime log_time)
    : overlay_(overlay), observers_(overlay.state_.begin_trying()) {
  ShardState& state = overlay.state_;
  overlay.log_time_ = log_time;
  std::swap(state.buffer.leaving, state.buffer.below_trial);
  std::swap(state.buffer.pending, state.buffer.leaving);
  state.buffer.elements.begin_trial(overlay.elements_);
  overlay.exchange();
}

Overlay::Turn::~Turn() {
  ShardState& state = overlay_.state_;
  overlay_.exchange();
  state.buffer.elements.end_trial(overlay_.elements_);
  std::swap(state.buffer.pending, state.buffer.leaving);
  std::swap(state.buffer.leaving, state.buffer.below_trial);
  state.end_trying(observers_);
}

void Overlay::exchange() {
  std::swap(state_.buffer.pending, pending_);
  state_.orphans.swap(orphans_);
  std::swap(state_.keyspaces, keyspaces_);
  std::swap(state_.buffer.batch, batch_);
  std::swap(state_.deadline_min, deadline_min_);
  std::swap(state_.expired_keys, expired_keys_);
  std::swap(state_.meta.applied.log_time, log_time_);
}

}  // namespace ostraka::kv
