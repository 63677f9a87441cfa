#include "replication/replica/driver/protocol_timers.h"

#include "replication/replica/driver/timer_alignment.h"

#include <cstddef>

namespace ostraka::replica {

void ProtocolTimers::arm(const std::vector<protocol::TimerRequest>& requests) {
  for (const protocol::TimerRequest& request : requests) {
    const std::size_t id = request.id.value();
    if (timers_.size() <= id) {
      timers_.resize(id + 1);
    }
    ProtocolTimer& place = timers_[id];
    if (place.timer == nullptr) {
      place.timer = env_.executor.make_timer([this, timer_id = request.id] {
        timers_[timer_id.value()].deadline = base::Instant::never();
        env_.driver.feed(protocol::TimerFired{timer_id});
      });
    }
    place.deadline = request.deadline;
    if (is_suspended_) {
      continue;  // armed by resume()
    }
    if (request.deadline == base::Instant::never()) {
      place.timer->disarm();
    } else {
      const base::Instant due = env_.protocol_clock.when(request.deadline);
      place.timer->arm(env_.options.quiesce_after ? align_deadline(env_.time.now(), due) : due);
    }
  }
}

void ProtocolTimers::suspend() {
  is_suspended_ = true;
  for (const ProtocolTimer& each : timers_) {
    if (each.timer != nullptr) {
      each.timer->disarm();
    }
  }
}

void ProtocolTimers::resume() {
  is_suspended_ = false;
  for (const ProtocolTimer& each : timers_) {
    if (each.timer != nullptr) {
      each.timer->arm(env_.protocol_clock.when(each.deadline));
    }
  }
}

}  // namespace ostraka::replica
