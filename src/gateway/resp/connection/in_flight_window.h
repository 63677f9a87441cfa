// The number of commands that one connection may have in flight beyond the fixed limit. The window
// grows while a long pipeline gets quick answers.
#pragma once

#include "base/time.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/options.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace ostraka::gateway::resp {

class InFlightWindow {
 public:
  // At most ConnectionLimits::in_flight_alone.
  [[nodiscard]] std::uint32_t extra() const { return extra_; }

  // Only cheap commands may use the window: thousands of scripts would wait beyond their deadline,
  // and large values would be rejected for their size.
  void on_command(CommandId id, std::size_t request_bytes) {
    constexpr std::size_t kCheapBytes = 1024;
    if (extra_ > 0 && (!is_cheap(id) || request_bytes > kCheapBytes)) {
      extra_ = 0;
    }
  }

  // One more for each quick answer of a long pipeline, one fewer for each slow answer.
  void on_answer(const ConnectionLimits& limits, base::Duration took, std::uint32_t in_flight) {
    if (took >= limits.quick_answer) {
      extra_ -= extra_ > 0 ? 1 : 0;
    } else if (in_flight > limits.in_flight_max / 2) {
      extra_ = std::min(extra_ + 1, limits.in_flight_alone);
    }
  }

 private:
  std::uint32_t extra_ = 0;
};

}  // namespace ostraka::gateway::resp
