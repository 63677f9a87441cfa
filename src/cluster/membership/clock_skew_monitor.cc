#include "cluster/membership/clock_skew_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

namespace ostraka::cluster {
namespace {

// Skew between log time and the wall clock is reported above the first threshold and cleared below
// the second. Log time may trail correct clocks by half a second.
constexpr base::Duration kSkewThreshold = base::Duration::milliseconds(1000);
constexpr base::Duration kTogether = base::Duration::milliseconds(700);
constexpr std::uint64_t kLaggingChecksMax = 6;

double seconds(base::Duration duration) {
  return static_cast<double>(duration.as_milliseconds()) / 1000;
}

}  // namespace

void ClockSkewMonitor::tick(const replica::Status& status) {
  // A node that is replaying its log or catching up has the log time of old entries.
  const bool is_behind = status.log_time_ahead < base::Duration() - kSkewThreshold;
  const bool has_caught_up =
      !status.protocol.leader.is_none() && status.applied_term == status.protocol.term;
  lagging_checks_ = is_behind && has_caught_up ? lagging_checks_ + 1 : 0;
  if (!is_behind || lagging_checks_ >= kLaggingChecksMax) {
    check_log_time(status.log_time_ahead);
  }
  for (const replica::PeerClock& clock : status.clocks) {
    check_peer(clock);
  }
}

void ClockSkewMonitor::tick(const replica::ClockFenceStatus& fence) {
  if (std::exchange(is_fenced_, fence.is_fenced()) == fence.is_fenced()) {
    return;
  }
  if (!is_fenced_) {
    log_.write(LogLevel::info,
               "this node's clock agrees with the other members' and is used again");
    return;
  }
  log_.write(
      LogLevel::warning,
      fmt::format("this node's clock is fenced: it is {:.1f} s {} {}, which leaderless keyspaces "
                  "and shards with one replica use instead: check its time service",
                  static_cast<double>(std::abs(fence.correction_ms)) / 1000,
                  fence.correction_ms < 0 ? "ahead of" : "behind",
                  fence.trust == replica::ClockTrust::fenced
                      ? "the time of a majority of the members"
                      : "the time before the clock jumped"));
}

// Both nodes of such a pair detect and log the skew.
void ClockSkewMonitor::check_peer(const replica::PeerClock& clock) {
  if (clock.differs && differing_.insert(clock.id).second) {
    log_.write(LogLevel::warning,
               fmt::format("the clock of {} runs {:.1f} % {} than this node's: neither node uses "
                           "the other's lease grants, so reads may need a quorum",
                           name_of_(clock.id),
                           static_cast<double>(std::abs(clock.parts_per_million)) / 10'000,
                           clock.parts_per_million > 0 ? "faster" : "slower"));
  } else if (!clock.differs && differing_.erase(clock.id) != 0) {
    log_.write(LogLevel::info, fmt::format("the clock of {} runs as fast as this node's again",
                                           name_of_(clock.id)));
  }
}

void ClockSkewMonitor::check_log_time(base::Duration ahead) {
  const base::Duration size = std::max(ahead, base::Duration() - ahead);
  if (!log_time_skew_ && size > kSkewThreshold) {
    log_time_skew_ = true;
    log_.write(
        LogLevel::warning,
        ahead > base::Duration()
            ? fmt::format(
                  "this node's clock is {:.1f} s behind log time, by which keys expire: if all "
                  "clocks are behind, log time runs 5 % slower until they have caught up",
                  seconds(size))
            : fmt::format("this node's clock is {:.1f} s ahead of log time, by which keys expire, "
                          "and of a majority's clocks: check its time service",
                          seconds(size)));
  } else if (log_time_skew_ && size < kTogether) {
    log_time_skew_ = false;
    log_.write(LogLevel::info, "this node's clock agrees with log time again");
  }
}

}  // namespace ostraka::cluster
