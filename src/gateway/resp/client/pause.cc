#include "gateway/resp/client/pause.h"

#include <algorithm>

namespace ostraka::gateway::resp {

void Pause::begin(PauseKind kind, base::Instant until) {
  if (until <= executor_.now()) {
    return;
  }
  kind_ = std::max(kind_, kind);
  is_asked_ = true;
  until_ = std::max(until_, until);
  if (timer_ == nullptr) {
    timer_ = executor_.make_timer([this] { end(); });
  }
  timer_->arm(until_);
}

void Pause::end() {
  if (!is_on()) {
    return;
  }
  kind_ = PauseKind::none;
  is_asked_ = is_always_asked_;
  until_ = {};
  timer_->disarm();
  if (on_over) {
    on_over();
  }
}

}  // namespace ostraka::gateway::resp
