#include "gateway/resp/server/latency_events.h"

#include <algorithm>

namespace ostraka::gateway::resp {

void LatencyEvents::add(std::string_view event, Sample sample) {
  auto found = events_.find(event);
  if (found == events_.end()) {
    found = events_.emplace(event, Event()).first;
  }
  auto& [samples, milliseconds_max] = found->second;
  milliseconds_max = std::max(milliseconds_max, sample.milliseconds);
  if (!samples.empty() && samples.back().unix_seconds == sample.unix_seconds) {
    samples.back().milliseconds = std::max(samples.back().milliseconds, sample.milliseconds);
    return;
  }
  samples.push_back(sample);
  if (samples.size() > kSamplesMax) {
    samples.pop_front();
  }
}

const LatencyEvents::Event* LatencyEvents::find(std::string_view event) const {
  const auto found = events_.find(event);
  return found == events_.end() ? nullptr : &found->second;
}

bool LatencyEvents::forget(std::string_view event) {
  const auto found = events_.find(event);
  if (found == events_.end()) {
    return false;
  }
  events_.erase(found);
  return true;
}

std::size_t LatencyEvents::forget_all() {
  const std::size_t count = events_.size();
  events_.clear();
  return count;
}

}  // namespace ostraka::gateway::resp
