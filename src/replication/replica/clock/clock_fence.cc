#include "replication/replica/clock/clock_fence.h"

#include "base/planted_bug.h"
#include "model/shard.h"
#include "replication/replica/reads/read_index_frame.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <string>

namespace ostraka::replica {
namespace {

constexpr std::size_t kClockPeersMax = 8;
constexpr base::Duration kFenceInterval = base::Duration::seconds(1);
// Connections are not up yet right after a start.
constexpr base::Duration kFenceRetry = base::Duration::milliseconds(20);
// Longer: a single-replica shard is unavailable for longer when its node starts alone.
constexpr base::Duration kClockCheckTimeout = base::Duration::seconds(1);
constexpr base::Duration kAnswerAgeMax = base::Duration::milliseconds(2500);
// Distinct from the leaders' tickets, which count from 1.
constexpr std::uint64_t kFenceTicket = std::uint64_t{1} << 63U;
// Limit on a clock reported by another node, so that differences cannot overflow.
constexpr std::int64_t kWallMsMax = std::int64_t{1} << 60;

std::int64_t whole_ms(base::Instant instant) {
  return (instant - base::Instant()).as_milliseconds();
}

}  // namespace

ClockFence::ClockFence(const Environment& environment, base::Duration offset_max)
    : env_(environment),
      offset_max_ms_(offset_max.as_milliseconds()),
      timer_(environment.executor.make_timer([this] { tick(); })) {}

base::WallTime ClockFence::wall() {
  const base::WallTime own = env_.executor.wall_now();
  if (offset_max_ms_ == 0 || is_stopped_) {
    return own;
  }
  const base::Instant now = env_.executor.now();
  watch(now, own.as_milliseconds() - whole_ms(now));
  return trust_ < ClockTrust::suspect ? own
                                      : base::WallTime::from_milliseconds(whole_ms(now) + lead_);
}

bool ClockFence::is_wall_corrected() {
  static_cast<void>(wall());  // starts the probing
  return trust_ >= ClockTrust::suspect;
}

bool ClockFence::is_check_pending() const {
  return is_watching_ && (trust_ == ClockTrust::unchecked || trust_ == ClockTrust::suspect) &&
         env_.executor.now() - asking_since_ < kClockCheckTimeout;
}

ClockFenceStatus ClockFence::status() const {
  return {.trust = trust_, .correction_ms = trust_ < ClockTrust::suspect ? 0 : lead_ - own_lead()};
}

std::int64_t ClockFence::own_lead() const {
  return env_.executor.wall_now().as_milliseconds() - whole_ms(env_.executor.now());
}

// Detects a step immediately. Waiting for the next answers would let the step expire keys.
void ClockFence::watch(base::Instant now, std::int64_t lead) {
  const bool has_stepped = is_watching_ && trust_ < ClockTrust::suspect &&
                           std::abs(lead - lead_) > offset_max_ms_ &&
                           !planted(base::PlantedBug::replica_fence_misses_step);
  if (is_watching_ && !has_stepped) {
    return;
  }
  if (has_stepped) {
    trust_ = ClockTrust::suspect;
  } else {
    lead_ = lead;
  }
  is_watching_ = true;
  asking_since_ = now;
  answers_.clear();  // the monotonic clock may have stalled instead
  timer_->arm(now);
  judge();
}

// Evenly spread, because nodes with adjacent ids are likely to share a rack and its time service.
std::vector<model::NodeId> ClockFence::clock_peers() const {
  std::vector<model::NodeId> others;
  for (const model::Member& member : env_.members) {
    if (member.id != env_.self) {
      others.push_back(member.id);
    }
  }
  std::vector<model::NodeId> chosen(std::min(others.size(), kClockPeersMax));
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    chosen[i] = others[(env_.self.value() + i * others.size() / chosen.size()) % others.size()];
  }
  return chosen;
}

// Gives a verdict only if no missing answer could change it.
ClockFence::Verdict ClockFence::verdict_on(std::int64_t lead, std::int64_t bound) const {
  const std::vector<model::NodeId> asked = clock_peers();
  const std::size_t majority = (asked.size() + 1) / 2 + 1;
  std::vector<Answer> ahead;
  std::vector<Answer> behind;
  std::size_t not_ahead = 0;
  std::size_t not_behind = 0;
  for (const model::NodeId id : asked) {
    const auto found = answers_.find(id);
    if (found == answers_.end()) {
      continue;
    }
    const Answer& answer = found->second;
    const std::int64_t offset = answer.lead - lead;
    if (std::abs(offset) - answer.error > bound) {
      (offset > 0 ? ahead : behind).push_back(answer);
    }
    not_ahead += offset + answer.error <= bound ? 1 : 0;
    not_behind += answer.error - offset <= bound ? 1 : 0;
  }
  std::ranges::sort(ahead, std::greater<>(), &Answer::lead);
  std::ranges::sort(behind, {}, &Answer::lead);
  if (ahead.size() >= majority || behind.size() >= majority) {
    return {.middle = (ahead.size() >= majority ? ahead : behind)[majority - 1]};
  }
  return {.is_within =
              !env_.members.empty() && asked.size() - std::min(not_ahead, not_behind) < majority};
}

void ClockFence::judge() {
  const std::int64_t own = own_lead();
  // Hysteresis, so that a clock at the bound does not flap.
  const Verdict verdict =
      verdict_on(own, trust_ == ClockTrust::fenced ? offset_max_ms_ * 4 / 5 : offset_max_ms_);
  if (verdict.middle.has_value()) {
    trust_ = ClockTrust::fenced;
    // Move no further than necessary, or every slow answer would move the time back and forth.
    const Answer& middle = *verdict.middle;
    lead_ = std::clamp(lead_, middle.lead - middle.error, middle.lead + middle.error);
    return;
  }
  // Answers may be too slow to prove the clock right, yet still prove the time in use wrong.
  if (verdict.is_within ||
      (trust_ >= ClockTrust::suspect && verdict_on(lead_, offset_max_ms_).middle.has_value())) {
    trust_ = ClockTrust::trusted;
    lead_ = own;
  }
}

bool ClockFence::is_own(std::uint64_t ticket) { return (ticket & kFenceTicket) != 0; }

void ClockFence::on_clock(model::NodeId from, std::uint64_t ticket, base::WallTime wall) {
  if (!is_watching_ || is_stopped_) {
    return;
  }
  const base::Instant now = env_.executor.now();
  watch(now, own_lead());
  const auto requested_at =
      base::Instant::from_nanoseconds(static_cast<std::int64_t>(ticket & ~kFenceTicket));
  if (requested_at < asking_since_ || requested_at > now) {
    return;
  }
  const base::Duration way = (now - requested_at) / 2;
  answers_[from] = {.lead = std::clamp<std::int64_t>(wall.as_milliseconds(), 0, kWallMsMax) -
                            whole_ms(requested_at + way),
                    .error = way.as_milliseconds() + 2,  // both clocks are rounded
                    .requested_at = requested_at};
  judge();
}

void ClockFence::stop() {
  is_stopped_ = true;
  timer_->disarm();
}

// Every node has a meta shard replica, which answers with its uncorrected clock.
void ClockFence::tick() {
  const base::Instant now = env_.executor.now();
  const std::int64_t lead = own_lead();
  watch(now, lead);
  if (trust_ < ClockTrust::suspect) {
    lead_ = lead;  // drift is not a step
  }
  std::erase_if(answers_,
                [now](const auto& each) { return now - each.second.requested_at > kAnswerAgeMax; });
  judge();
  ReadIndexRequest request;
  request.kind = ReadIndexKind::clock;
  request.ticket = kFenceTicket | static_cast<std::uint64_t>(now.as_nanoseconds());
  std::string frame;
  encode(request, frame);
  for (const model::NodeId id : clock_peers()) {
    static_cast<void>(env_.peers.send_read_index_request(model::kMetaShard, id, frame));
  }
  timer_->arm(now + (is_check_pending() ? kFenceRetry : kFenceInterval));
}

}  // namespace ostraka::replica
