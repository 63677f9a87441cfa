#include "platform/sim_ports/sim_scheduler.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim_ports {

OwnerId SimScheduler::new_owner() {
  owners_.emplace_back();
  return OwnerId{owners_.size() - 1};
}

void SimScheduler::kill(OwnerId owner) {
  OSTRAKA_ASSERT(!owner.is_none(), "the world does not die");
  owners_.at(owner.value()).alive = false;
}

bool SimScheduler::is_alive(OwnerId owner) const { return owners_.at(owner.value()).alive; }

void SimScheduler::pause(OwnerId owner, base::Instant until) {
  const base::Instant before = std::exchange(owners_.at(owner.value()).paused_until, until);
  if (before <= std::max(until, now_)) {
    return;
  }
  // The pause is shortened. Events deferred to its old end must be rescheduled, or later events
  // would overtake them and a stream would deliver its bytes out of order.
  std::priority_queue<Due> retimed;
  for (; !queue_.empty(); queue_.pop()) {
    Due due = queue_.top();
    if (events_[due.slot].owner == owner && events_[due.slot].is_deferred) {
      due.at = std::max(until, now_);
    }
    retimed.push(due);
  }
  queue_ = std::move(retimed);
}

void SimScheduler::schedule(base::Instant at, OwnerId owner, port::Closure closure,
                            const char* what, std::uint8_t reactor) {
  if (!is_alive(owner)) {
    return;
  }
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<std::uint32_t>(events_.size()));
    events_.emplace_back();
  }
  const std::uint32_t slot = free_slots_.back();
  free_slots_.pop_back();
  events_[slot] = Event{owner, std::move(closure), what, reactor};
  if (at <= now_) {
    at_once_.push_back(Due{now_, ++sequence_, slot});
  } else {
    queue_.push(Due{at, ++sequence_, slot});
  }
}

void SimScheduler::stop_other_reactors(OwnerId owner) {
  owners_.at(owner.value()).are_others_stopped = true;
}

void SimScheduler::resume_other_reactors(OwnerId owner) {
  Owner& stopped = owners_.at(owner.value());
  stopped.are_others_stopped = false;
  for (const Due& due : std::exchange(stopped.held, {})) {
    queue_.push(Due{now_, due.sequence, due.slot});
  }
}

SimScheduler::Due SimScheduler::pop() {
  const Due due = top();
  if (is_next_at_once()) {
    at_once_.pop_front();
  } else {
    queue_.pop();
  }
  return due;
}

SimScheduler::Event SimScheduler::take() {
  const std::uint32_t slot = pop().slot;
  free_slots_.push_back(slot);
  return std::exchange(events_[slot], Event{});
}

bool SimScheduler::pass_over() {
  const Due due = top();
  Owner& owner = owners_[events_[due.slot].owner.value()];
  if (!owner.alive) {
    take();
    return true;
  }
  if (owner.paused_until > due.at) {
    pop();
    events_[due.slot].is_deferred = true;
    queue_.push(Due{owner.paused_until, due.sequence, due.slot});
    return true;
  }
  if (owner.are_others_stopped && events_[due.slot].reactor != 0) {
    owner.held.push_back(pop());
    return true;
  }
  return false;
}

void SimScheduler::run_top() {
  now_ = top().at;
  Event next = take();
  ++steps_;
  mix(static_cast<std::uint64_t>(now_.as_nanoseconds()));
  mix(next.owner.value());
  if (event_hook_) {
    event_hook_(next.owner, next.what);
  }
  running_owner_ = next.owner;
  running_reactor_ = next.reactor;
  next.closure();
  running_owner_ = {};
  if (hook_) {
    hook_();
  }
}

bool SimScheduler::step() {
  while (!is_idle()) {
    if (!pass_over()) {
      run_top();
      return true;
    }
  }
  return false;
}

void SimScheduler::run_until(base::Instant until) {
  while (!is_idle() && top().at <= until) {
    // An event of a paused or dead owner is deferred or dropped, so check the next event's time
    // again.
    if (!pass_over()) {
      run_top();
    }
  }
  now_ = until;
}

void SimScheduler::mix(std::uint64_t value) {
  std::uint64_t z = trace_hash_ ^ (value + 0x9e3779b97f4a7c15ULL + (trace_hash_ << 6));
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
  z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
  trace_hash_ = z ^ (z >> 31);
}

}  // namespace ostraka::sim_ports
