// The moments at which commands took longer than `latency-monitor-threshold`, for LATENCY.
//
// Threads: the server's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

class LatencyEvents {
 public:
  struct Sample {
    std::int64_t unix_seconds = 0;
    std::int64_t milliseconds = 0;
  };
  struct Event {
    std::deque<Sample> samples;  // the newest last; one for a second, its worst
    std::int64_t milliseconds_max = 0;
  };
  static constexpr std::size_t kSamplesMax = 160;  // of an event

  // Names are this program's own, so there are few.
  void add(std::string_view event, Sample sample);
  // Null: there was none.
  [[nodiscard]] const Event* find(std::string_view event) const;
  // Whether there was one.
  bool forget(std::string_view event);
  [[nodiscard]] std::size_t forget_all();
  [[nodiscard]] const std::map<std::string, Event, std::less<>>& events() const { return events_; }

 private:
  std::map<std::string, Event, std::less<>> events_;
};

}  // namespace ostraka::gateway::resp
