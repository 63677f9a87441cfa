#include "gateway/admission/concurrency_limit.h"

#include <utility>

namespace ostraka::gateway {
namespace {

// The accepted queueing delay is the baseline, but at least this. Lower: other keyspaces wait less,
// and this keyspace has smaller batches and less throughput.
constexpr base::Duration kQueueDelayMin = base::Duration::microseconds(500);
constexpr std::uint32_t kRoundSamplesMax = 32;
constexpr std::uint32_t kDrainSamples = 4;
constexpr base::Duration kStallAfter = base::Duration::milliseconds(100);
// A test of the baseline takes a few rounds, and so a small part of the time.
constexpr int kRoundsBetweenTests = 50;
// Far above what the routers admit, so that repeated growth cannot overflow.
constexpr std::uint32_t kLimitMax = 1U << 20;

double nanoseconds_in(base::Duration duration) {
  return static_cast<double>(duration.as_nanoseconds());
}

}  // namespace

bool ConcurrencyLimit::add_sample(CommandEffect effect, base::Instant now, base::Duration took,
                                  std::uint32_t in_flight) {
  round_peak_ = std::max(round_peak_, in_flight);
  if (took > now - round_began_) {
    return false;  // it was admitted under the previous limit
  }
  Latency& latency = latencies_[static_cast<std::size_t>(effect)];
  latency.round_min = std::min(latency.round_min, took);
  ++latency.samples;
  return latencies_[0].samples + latencies_[1].samples >=
         std::min(round_peak_, is_draining_ ? kDrainSamples : kRoundSamplesMax);
}

double ConcurrencyLimit::pressure(double tolerance) const {
  const std::uint32_t samples = latencies_[0].samples + latencies_[1].samples;
  double highest = 0;
  for (const Latency& latency : latencies_) {
    // The minimum of a few samples says little.
    if (8 * latency.samples >= samples && latency.samples > 0 && latency.baseline != kUnknown) {
      const double accepted =
          nanoseconds_in(latency.baseline) +
          (tolerance * nanoseconds_in(std::max(latency.baseline, kQueueDelayMin)));
      highest = std::max(highest, nanoseconds_in(latency.round_min) / accepted);
    }
  }
  return highest;
}

void ConcurrencyLimit::end_round(base::Instant now, double tolerance, bool is_among_heaviest) {
  if (!std::exchange(is_draining_, false)) {
    const bool is_heavy = was_reached_ || round_peak_ >= kEngagedFrom;
    demand_ = is_heavy ? std::min(limit_, round_peak_) : 0;
    if (const double now_pressure = pressure(tolerance); now_pressure > 1 && is_among_heaviest) {
      if (is_heavy) {
        shrink(now, now_pressure);
      }
    } else {
      limit_before_decreases_.reset();
      if (was_reached_ && limit_ != kNone) {
        limit_ = std::min(limit_ + std::max(limit_ / 8, 1U), kLimitMax);
      }
    }
  }
  begin_round(now);
}

void ConcurrencyLimit::shrink(base::Instant now, double pressure) {
  limit_before_decreases_ = limit_before_decreases_.value_or(demand_);
  if (demand_ > 1) {
    limit_ = std::max(static_cast<std::uint32_t>(demand_ / std::min(pressure, 2.0)), 1U);
    return;
  }
  // The delay is no queue of this keyspace: its commands are expensive, a leader has moved away, or
  // the baseline was a lucky sample. Holding the new baseline keeps that from happening again soon.
  for (Latency& latency : latencies_) {
    latency.baseline = latency.samples > 0 ? latency.round_min : latency.baseline;
  }
  baseline_fixed_until_ = now + (highest_baseline() * kRoundsBetweenTests);
  limit_ = std::max(*std::exchange(limit_before_decreases_, std::nullopt) / 4, 1U);
}

base::Duration ConcurrencyLimit::highest_baseline() const {
  base::Duration highest = kQueueDelayMin;
  for (const Latency& latency : latencies_) {
    highest = latency.baseline == kUnknown ? highest : std::max(highest, latency.baseline);
  }
  return highest;
}

void ConcurrencyLimit::drain_if_due(base::Instant now) {
  if (demand_ > 1 && !is_draining_ &&
      now - drained_at_ >= highest_baseline() * kRoundsBetweenTests) {
    is_draining_ = true;
    drained_at_ = now;
    begin_round(now);
  }
}

base::Duration ConcurrencyLimit::stall_time() const {
  // A long command, such as KEYS, may fill the small limit of a drain.
  return is_draining_ ? std::min(highest_baseline() * 4, kStallAfter) : kStallAfter;
}

void ConcurrencyLimit::on_stall() {
  if (!std::exchange(is_draining_, false) && limit_ != kNone) {
    limit_ = std::min(2 * limit_, kLimitMax);
  }
}

void ConcurrencyLimit::release(base::Instant now) {
  limit_ = kNone;
  demand_ = 0;
  is_draining_ = false;
  limit_before_decreases_.reset();
  begin_round(now);
}

void ConcurrencyLimit::begin_round(base::Instant now) {
  round_began_ = now;
  round_peak_ = 0;
  was_reached_ = false;
  for (Latency& latency : latencies_) {
    latency.round_min = kUnknown;
    latency.samples = 0;
  }
}

}  // namespace ostraka::gateway
