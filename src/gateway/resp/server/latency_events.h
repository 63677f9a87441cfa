// Samples of commands that took longer than `latency-monitor-threshold`, for LATENCY.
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
    std::deque<Sample> samples;  // newest last; the worst sample of each second
    std::int64_t milliseconds_max = 0;
  };
  static constexpr std::size_t kSamplesMax = 160;  // for each event

  // Event names are compiled in, so their number is small.
  void add(std::string_view event, Sample sample);
  // Returns null if the event has no samples.
  [[nodiscard]] const Event* find(std::string_view event) const;
  // Returns whether the event had samples.
  bool forget(std::string_view event);
  [[nodiscard]] std::size_t forget_all();
  [[nodiscard]] const std::map<std::string, Event, std::less<>>& events() const { return events_; }

 private:
  std::map<std::string, Event, std::less<>> events_;
};

}  // namespace ostraka::gateway::resp
