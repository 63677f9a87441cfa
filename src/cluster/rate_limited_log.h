// Keeps a line that a loop repeats from filling the log: each text is written once, and while it
// goes on it comes again after ten seconds, then ever more rarely, with the number left out.
//
// Threads: one reactor. Bound: the last kTexts texts are known.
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

  // What to write instead of `line`; nothing when it was written lately.
  [[nodiscard]] std::optional<std::string> admit(base::Instant now, std::string_view line);

 private:
  struct Text {
    std::uint64_t hash = 0;
    base::Instant next;  // not written again before
    base::Duration pause;
    std::uint64_t suppressed = 0;
  };
  std::deque<Text> texts_;  // the newest last
};

// Another log behind such a guard.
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
