// A rate-limited log of refused and refusing peers: at most one line per error kind and interval,
// with the number of suppressed lines. The interval doubles while the errors continue.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

namespace ostraka::peer::internal {

class RefusalLog {
 public:
  RefusalLog(std::function<void(std::string_view)> log, base::Duration interval);
  void report(base::Instant now, const base::Error& error);

 private:
  struct Kind {
    base::Instant next;  // the earliest time for the next line
    base::Duration pause;
    std::uint64_t suppressed = 0;
  };
  std::function<void(std::string_view)> log_;
  base::Duration interval_;
  std::map<base::ErrorCode, Kind> kinds_;
};

}  // namespace ostraka::peer::internal
