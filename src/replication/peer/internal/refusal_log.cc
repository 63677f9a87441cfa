#include "replication/peer/internal/refusal_log.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::peer::internal {

RefusalLog::RefusalLog(std::function<void(std::string_view)> log, base::Duration interval)
    : log_(std::move(log)), interval_(interval) {}

void RefusalLog::report(base::Instant now, const base::Error& error) {
  if (!log_) {
    return;
  }
  Kind& kind = kinds_[error.code];
  if (kind.next > now) {
    ++kind.suppressed;
    return;
  }
  std::string line = "peer: " + error.to_string();
  if (kind.suppressed > 0) {
    line += " (and " + std::to_string(kind.suppressed) + " more of this kind)";
  }
  // The backoff resets if the kind was not seen for a whole pause.
  const bool goes_on = kind.pause > base::Duration() && now - kind.next < kind.pause;
  const base::Duration pause = goes_on ? std::min(kind.pause * 2, interval_ * 64) : interval_;
  kind = Kind{.next = now + pause, .pause = pause, .suppressed = 0};
  log_(line);
}

}  // namespace ostraka::peer::internal
