#include "platform/net/internal/timer_heap.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::net::internal {
namespace {

constexpr std::size_t kNotArmed = static_cast<std::size_t>(-1);
// Each level of the heap moves a timer, which is rarely in the processor's cache. Four children
// halve the levels.
constexpr std::size_t kChildren = 4;

}  // namespace

class HeapTimer final : public port::Timer {
 public:
  HeapTimer(TimerHeap& heap, port::Closure on_fire) : heap_(heap), on_fire_(std::move(on_fire)) {}
  ~HeapTimer() override { heap_.forget(*this); }
  void arm(base::Instant deadline) override { heap_.arm(*this, deadline); }
  void disarm() override { heap_.disarm(*this); }

 private:
  friend class TimerHeap;
  TimerHeap& heap_;
  port::Closure on_fire_;
  std::size_t slot_ = kNotArmed;
};

TimerHeap::~TimerHeap() { OSTRAKA_ASSERT(timers_ == 0, "a timer outlives its reactor"); }

std::unique_ptr<port::Timer> TimerHeap::make(port::Closure on_fire) {
  ++timers_;
  return std::make_unique<HeapTimer>(*this, std::move(on_fire));
}

base::Instant TimerHeap::next_deadline() const {
  return heap_.empty() ? base::Instant::never() : heap_.front().deadline;
}

void TimerHeap::fire_due(base::Instant now) {
  const std::uint64_t armed_before = sequence_;
  while (!heap_.empty()) {
    HeapTimer* timer = heap_.front().timer;
    if (heap_.front().deadline > now || heap_.front().sequence > armed_before) {
      return;
    }
    disarm(*timer);
    // The callback may destroy its own timer, so the closure is moved out before it runs.
    port::Closure on_fire = std::move(timer->on_fire_);
    firing_ = timer;
    on_fire();
    if (firing_ == timer) {
      timer->on_fire_ = std::move(on_fire);
    }
    firing_ = nullptr;
  }
}

void TimerHeap::arm(HeapTimer& timer, base::Instant deadline) {
  if (deadline == base::Instant::never()) {
    disarm(timer);
    return;
  }
  if (timer.slot_ == kNotArmed) {
    timer.slot_ = heap_.size();
    heap_.emplace_back();
  }
  sift(timer.slot_, {.deadline = deadline, .sequence = ++sequence_, .timer = &timer});
}

void TimerHeap::disarm(HeapTimer& timer) {
  const std::size_t slot = timer.slot_;
  if (slot == kNotArmed) {
    return;
  }
  timer.slot_ = kNotArmed;
  const Armed last = heap_.back();
  heap_.pop_back();
  if (last.timer != &timer) {
    sift(slot, last);
  }
}

void TimerHeap::forget(HeapTimer& timer) {
  disarm(timer);
  if (firing_ == &timer) {
    firing_ = nullptr;
  }
  --timers_;
}

void TimerHeap::place(std::size_t slot, const Armed& armed) {
  heap_[slot] = armed;
  armed.timer->slot_ = slot;
}

void TimerHeap::sift(std::size_t slot, const Armed& armed) {
  while (slot > 0 && armed.before(heap_[(slot - 1) / kChildren])) {
    const std::size_t parent = (slot - 1) / kChildren;
    place(slot, heap_[parent]);
    slot = parent;
  }
  for (std::size_t first = kChildren * slot + 1; first < heap_.size();
       first = kChildren * slot + 1) {
    std::size_t earliest = first;
    for (std::size_t child = first + 1; child < std::min(first + kChildren, heap_.size());
         ++child) {
      earliest = heap_[child].before(heap_[earliest]) ? child : earliest;
    }
    if (!heap_[earliest].before(armed)) {
      break;
    }
    place(slot, heap_[earliest]);
    slot = earliest;
  }
  place(slot, armed);
}

}  // namespace ostraka::net::internal
