// The timers of a reactor, in a binary heap. Each timer stores its heap position, so rearming costs
// O(log n) and allocates nothing. Equal deadlines fire in the order in which they were armed.
//
// Threads: the reactor's. The heap outlives its timers.
#pragma once

#include "base/time.h"
#include "port/executor.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::net::internal {

class HeapTimer;

class TimerHeap {
 public:
  TimerHeap() = default;
  TimerHeap(const TimerHeap&) = delete;
  TimerHeap& operator=(const TimerHeap&) = delete;
  ~TimerHeap();

  [[nodiscard]] std::unique_ptr<port::Timer> make(port::Closure on_fire);
  // Instant::never() when nothing is armed.
  [[nodiscard]] base::Instant next_deadline() const;
  // Fires the timers that are due at `now`. Timers armed during the call wait for the next call.
  void fire_due(base::Instant now);

 private:
  friend class HeapTimer;
  // The sort key is here, so that sifting reads only the array and not thousands of timers.
  struct Armed {
    base::Instant deadline;
    std::uint64_t sequence = 0;
    HeapTimer* timer = nullptr;
    [[nodiscard]] bool before(const Armed& other) const {
      return deadline != other.deadline ? deadline < other.deadline : sequence < other.sequence;
    }
  };
  void arm(HeapTimer& timer, base::Instant deadline);
  void disarm(HeapTimer& timer);
  void forget(HeapTimer& timer);
  void place(std::size_t slot, const Armed& armed);
  // Puts `armed` into the heap, in which `slot` is free.
  void sift(std::size_t slot, const Armed& armed);

  std::vector<Armed> heap_;
  HeapTimer* firing_ = nullptr;  // reset to null if the timer's own callback destroys it
  std::uint64_t sequence_ = 0;
  std::size_t timers_ = 0;
};

}  // namespace ostraka::net::internal
