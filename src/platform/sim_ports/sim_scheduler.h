// Virtual time and the single event queue of a simulation.
//
// Events are ordered by time and then by scheduling order, so the same calls give the same order on
// every machine. Every event has an owner, which is a process. The events of a dead owner are
// dropped, and those of a paused owner are deferred. Threads: one.
#pragma once

#include "base/strong_id.h"
#include "base/time.h"
#include "port/executor.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <queue>
#include <vector>

namespace ostraka::sim_ports {

// One incarnation of a process; a restarted process is a new owner. Owner 0 is the simulator itself
// (faults, checkers), and never dies.
using OwnerId = base::StrongId<struct OwnerIdTag>;

class SimScheduler {
 public:
  // True time, in nanoseconds since the start of the simulation.
  [[nodiscard]] base::Instant now() const { return now_; }

  [[nodiscard]] OwnerId new_owner();
  // Drops every pending and future event of the owner.
  void kill(OwnerId owner);
  [[nodiscard]] bool is_alive(OwnerId owner) const;
  // No event of the owner runs before `until`; they keep their order.
  void pause(OwnerId owner, base::Instant until);

  // `what` names the event in traces; it outlives the event. `reactor` is the index of the owner's
  // reactor that runs it.
  void schedule(base::Instant at, OwnerId owner, port::Closure closure, const char* what = "event",
                std::uint8_t reactor = 0);
  // Whether the current event belongs to this owner, but to another of its reactors.
  [[nodiscard]] bool is_on_other_reactor(OwnerId owner, std::uint8_t reactor) const {
    return running_reactor_ != reactor && running_owner_ == owner &&
           !owners_[owner.value()].are_others_stopped;
  }
  // In between, only the events of the owner's reactor 0 run, and they may use all its reactors.
  // The other events keep their order.
  void stop_other_reactors(OwnerId owner);
  void resume_other_reactors(OwnerId owner);

  // Runs the next event. False when there is none.
  bool step();
  // Runs every event up to and including `until`; then the time is `until`.
  void run_until(base::Instant until);
  // Called after every event (invariants).
  void on_step(std::move_only_function<void()> hook) { hook_ = std::move(hook); }
  // Called before every event, with its owner and name (traces).
  void on_event(std::move_only_function<void(OwnerId, const char*)> hook) {
    event_hook_ = std::move(hook);
  }
  [[nodiscard]] std::uint64_t steps() const { return steps_; }
  // A running hash over (time, owner) of every event: equal for equal runs.
  [[nodiscard]] std::uint64_t trace_hash() const { return trace_hash_; }
  // Mixes an observable value into the trace hash.
  void mix(std::uint64_t value);

 private:
  // A heap entry. It is small because the heap moves it often; the closure stays in its slot.
  struct Due {
    base::Instant at;
    std::uint64_t sequence;
    std::uint32_t slot;
    friend bool operator<(const Due& a, const Due& b) {
      return a.at != b.at ? a.at > b.at : a.sequence > b.sequence;  // smallest on top
    }
  };
  struct Event {
    OwnerId owner;
    port::Closure closure;
    const char* what = nullptr;
    std::uint8_t reactor = 0;
    bool is_deferred = false;  // by a pause of its owner
  };
  struct Owner {
    bool alive = true;
    base::Instant paused_until;
    bool are_others_stopped = false;
    std::vector<Due> held;  // events of the stopped reactors
  };

  [[nodiscard]] bool is_idle() const { return queue_.empty() && at_once_.empty(); }
  [[nodiscard]] bool is_next_at_once() const {
    return !at_once_.empty() && (queue_.empty() || queue_.top() < at_once_.front());
  }
  [[nodiscard]] Due top() const { return is_next_at_once() ? at_once_.front() : queue_.top(); }
  Due pop();
  // Drops the top event if its owner is dead, or defers it if its owner is paused or its reactor
  // is stopped. Returns true in these cases.
  bool pass_over();
  // Pops the top entry and moves its event out of the slot.
  Event take();
  void run_top();

  base::Instant now_;
  OwnerId running_owner_;  // of the current event
  std::uint8_t running_reactor_ = 0;
  std::priority_queue<Due> queue_;
  // Most events are due as soon as they are scheduled. They arrive in order, so a FIFO saves
  // sifting each of them up and down the whole heap.
  std::deque<Due> at_once_;
  std::vector<Event> events_;
  std::vector<std::uint32_t> free_slots_;
  std::vector<Owner> owners_{Owner{}};
  std::move_only_function<void()> hook_;
  std::move_only_function<void(OwnerId, const char*)> event_hook_;
  std::uint64_t sequence_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t trace_hash_ = 0x9e3779b97f4a7c15ULL;
};

}  // namespace ostraka::sim_ports
