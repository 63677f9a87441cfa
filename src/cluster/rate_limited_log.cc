#include "cluster/rate_limited_log.h"

#include "base/hash.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {

namespace {

const base::Duration kFirstPause = base::Duration::seconds(10);
const base::Duration kPauseMax = base::Duration::seconds(600);

}  // namespace

std::optional<std::string> LogRateLimiter::admit(base::Instant now, std::string_view line) {
  const std::uint64_t hash = base::hash64(line);
  const auto at = std::ranges::find(texts_, hash, &Text::hash);
  if (at == texts_.end()) {
    if (texts_.size() == kTexts) {
      texts_.pop_front();
    }
    texts_.push_back({.hash = hash, .next = now + kFirstPause, .pause = kFirstPause});
    return std::string(line);
  }
  if (now < at->next) {
    ++at->suppressed;
    return std::nullopt;
  }
  const std::uint64_t suppressed = std::exchange(at->suppressed, 0);
  at->pause = suppressed > 0 ? std::min(at->pause * 4, kPauseMax) : kFirstPause;
  at->next = now + at->pause;
  return suppressed == 0
             ? std::string(line)
             : std::string(line) + " (and " + std::to_string(suppressed) + " earlier occurrences)";
}

void RateLimitedLog::write(LogLevel level, std::string_view line) {
  if (const std::optional<std::string> text = repeats_.admit(executor_.now(), line)) {
    log_.write(level, *text);
  }
}

}  // namespace ostraka::cluster
