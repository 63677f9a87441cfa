// Rate limiting for repeated log lines. A line is written once. While it keeps recurring, it is
// written again after ten seconds and then at growing intervals, with the number of suppressed
// repeats.
//
// Threads: one reactor. Bound: remembers the last kTexts lines.
#pragma once

#include "base/time.h"
#include "cluster/log.h"
#include "port/executor.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::cluster {

class LogRateLimiter {
 public:
  static constexpr std::size_t kTexts = 64;

  // Returns the text to write for `line`, or nothing if the line was written recently.
  [[nodiscard]] std::optional<std::string> admit(base::Instant now, std::string_view line);

 private:
  struct Text {
    std::uint64_t hash = 0;
    base::Instant next;  // suppressed until this time
    base::Duration pause;
    std::uint64_t suppressed = 0;
  };
  std::deque<Text> texts_;  // oldest first
};

// Wraps another log and rate-limits its lines.
class RateLimitedLog final : public Log {
 public:
  RateLimitedLog(port::Executor& executor, Log& log) : executor_(executor), log_(log) {}
  void write(LogLevel level, std::string_view line) override;

 private:
  port::Executor& executor_;
  Log& log_;
  LogRateLimiter repeats_;
};

}  // namespace ostraka::cluster
