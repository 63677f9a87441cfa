// Lamport's logical clock: if a happened before b, then time(a) < time(b); the converse does not
// hold. With the process number as tie-breaker, the timestamps form a total order.
//
// Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978: IR1
// and IR2, and the relation "=>". Threads: none; a value type.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>

namespace ostraka::protocol::clock {

// Compared by time, then by process: the total order.
struct LamportTimestamp {
  std::uint64_t time = 0;
  std::uint64_t process = 0;
  friend auto operator<=>(const LamportTimestamp&, const LamportTimestamp&) = default;
};

class LamportClock {
 public:
  LamportClock() = default;
  explicit LamportClock(std::uint64_t start) : time_(start) {}
  // The time of a local event, or of sending a message.
  std::uint64_t tick() { return ++time_; }
  // The time of receiving a message that carries `sent`.
  std::uint64_t receive(std::uint64_t sent) {
    time_ = std::max(time_, sent) + 1;
    return time_;
  }
  [[nodiscard]] std::uint64_t now() const { return time_; }

 private:
  std::uint64_t time_ = 0;
};

}  // namespace ostraka::protocol::clock
