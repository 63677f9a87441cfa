#include "cluster/multi_leader/clock_probe.h"

#include "base/wire.h"
#include "port/task/wait.h"
#include "storage/crdt/expiry.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace ostraka::multi_leader {
namespace {

constexpr base::Duration kClockProbeInterval = base::Duration::seconds(2);
constexpr base::Duration kClockProbeLimit = base::Duration::seconds(5);

}  // namespace

std::string encode_clock_reply(base::WallTime log_time) {
  std::string bytes(kClockRequest);
  base::Writer(bytes).i64(log_time.as_milliseconds() * codec::kTimestampsPerMs);
  return bytes;
}

std::optional<Timestamp> decode_clock_reply(base::ByteView bytes) {
  base::Reader in(bytes);
  const bool is_clock = in.raw(kClockRequest.size()) == kClockRequest;
  const Timestamp clock = wire::read(in, site_timestamp_layout);
  return is_clock && in.finished() ? std::optional(clock) : std::nullopt;
}

ClockProbe::ClockProbe(const Host& host, std::string neighbour, std::vector<std::string> addresses)
    : host_(host), neighbour_(std::move(neighbour)), link_(host.make_link()) {
  link_->set_addresses(std::move(addresses));
  tasks_.spawn(run());
}

void ClockProbe::note_timestamps(Timestamp local, Timestamp neighbour) {
  local_latest_ = local;
  neighbour_latest_ = neighbour;
}

port::Task<> ClockProbe::run() {
  for (;;) {
    const base::Instant asked_at = host_.executor.now();
    const port::Completion<base::Result<std::string>> reply;
    link_->call(std::string(kClockRequest), asked_at + kClockProbeLimit, reply.callback());
    const base::Result<std::string> bytes = co_await reply;
    compare(bytes.has_value() ? decode_clock_reply(*bytes) : std::nullopt,
            host_.executor.now() - asked_at);
    co_await port::delay(kClockProbeInterval);
  }
}

void ClockProbe::compare(std::optional<Timestamp> reply, base::Duration round_trip) {
  const std::int64_t here_ms = std::max(host_.router.log_time_now().as_milliseconds(),
                                        local_latest_ / codec::kTimestampsPerMs);
  const std::int64_t there_ms =
      std::max(reply.value_or(0), neighbour_latest_) / codec::kTimestampsPerMs;
  if (!reply.has_value() && there_ms <= here_ms) {
    offset_ms_.reset();
    return;
  }
  // The neighbour has read its clock at some time during the round trip.
  const std::int64_t offset_ms =
      there_ms - std::clamp(there_ms, here_ms - round_trip.as_milliseconds(), here_ms);
  offset_ms_ = offset_ms;
  const bool is_wrong = std::abs(offset_ms) > crdt::kClockToleranceMs;
  if (!std::exchange(has_warned_, is_wrong) && is_wrong) {
    host_.warn("the clock of site " + neighbour_ + " is " + std::to_string(std::abs(offset_ms)) +
               (offset_ms > 0 ? " ms ahead of" : " ms behind") +
               " this site's, so keys expire at different times: check the time service of both");
  }
}

}  // namespace ostraka::multi_leader
