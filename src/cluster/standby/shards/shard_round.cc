#include "cluster/standby/shards/shard_round.h"

#include "cluster/standby/parts.h"
#include "codec/changes/change_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace ostraka::standby {
namespace {

constexpr std::size_t kRoundRequestsMax = 256;
constexpr base::Duration kRoundRequestDeadline = base::Duration::seconds(2);
constexpr base::Duration kRoundPauseMin = base::Duration::milliseconds(5);
constexpr base::Duration kRoundPauseMax = base::Duration::milliseconds(250);

// not_found comes from a shard map that does not have the keyspace yet.
bool is_worth_repeating(base::ErrorCode code) {
  return base::is_retryable(code) || code == base::ErrorCode::unknown_outcome ||
         code == base::ErrorCode::session_expired || code == base::ErrorCode::not_found;
}

}  // namespace

ShardRound::ShardRound(port::Executor& executor, router::ClusterRouter& router,
                       const std::vector<model::KeyspaceId>& parts, Request request, OnDone done)
    : executor_(executor),
      router_(router),
      client_(executor, router),
      request_(std::move(request)),
      done_(std::move(done)),
      began_(executor.now()),
      timer_(executor.make_timer([this] {
        unsent_.insert(unsent_.end(), paused_.begin(), paused_.end());
        paused_.clear();
        proceed();
      })) {
  for (const model::KeyspaceId part : parts) {
    add({part, {}});
    for (const model::ShardRecord& shard : router.map().shards(part)) {
      add({part, shard.bounds.lower});
    }
  }
  timer_->arm(began_);
}

void ShardRound::add(const Place& place) {
  if (known_.insert(place).second) {
    unsent_.push_back(place);
  }
}

void ShardRound::proceed() {
  for (; done_ != nullptr && !unsent_.empty() && in_flight_ < kRoundRequestsMax;
       unsent_.pop_front()) {
    const Place& place = unsent_.front();
    codec::CommandBuilder command;
    command.add(request_.encode(place.first, place.second));
    ++in_flight_;
    client_.ask(
        std::move(command), executor_.now() + kRoundRequestDeadline,
        [this, place](const base::Result<std::string>& results) { on_results(place, results); });
  }
  if (done_ != nullptr && in_flight_ == 0 && paused_.empty()) {
    std::exchange(done_, nullptr)({});
  }
}

void ShardRound::on_results(const Place& place, const base::Result<std::string>& results) {
  --in_flight_;
  if (done_ == nullptr || router_.map().was_dropped(place.first)) {
    proceed();
    return;
  }
  const base::Result<Verdict> verdict = results.has_value() ? request_.judge(place.first, *results)
                                                            : std::unexpected(results.error());
  if (verdict.has_value()) {
    add({place.first, verdict->upper});
    if (!verdict->repeats_because.empty()) {
      repeat(place, verdict->repeats_because);
    }
  } else if (is_worth_repeating(verdict.error().code)) {
    repeat(place, "does not answer (" + verdict.error().to_string() + ")");
  } else {
    std::exchange(done_, nullptr)(std::unexpected(verdict.error()));
    return;
  }
  proceed();
}

void ShardRound::repeat(const Place& place, const std::string& reason) {
  const model::ShardRecord* const shard = router_.map().find(place.first, place.second);
  if (shard != nullptr) {
    holdup_ = fmt::format("shard {} {}", shard->id.value(), reason);
  } else {
    holdup_ = (model::is_partitioned(place.first) ? "a shard " : "the meta shard ") + reason;
  }
  if (paused_.empty()) {
    const base::Instant now = executor_.now();
    timer_->arm(now + std::clamp((now - began_) / 4, kRoundPauseMin, kRoundPauseMax));
  }
  paused_.push_back(place);
}

std::unique_ptr<ShardRound> close_timestamp(port::Executor& executor, router::ClusterRouter& router,
                                            const std::vector<model::KeyspaceId>& parts,
                                            codec::Timestamp timestamp, ShardRound::OnDone done) {
  return std::make_unique<ShardRound>(executor, router, parts, closing_request(timestamp, nullptr),
                                      std::move(done));
}

ShardRound::Request closing_request(codec::Timestamp timestamp, ChangeLogCheck check) {
  auto encode_step = [timestamp](model::KeyspaceId part, base::ByteView position) {
    return codec::CloseTimestampStep{
        .keyspace = address_of_part(part), .position = position, .timestamp = timestamp}
        .encode();
  };
  auto judge = [check](model::KeyspaceId /*part*/,
                       base::ByteView results) -> base::Result<ShardRound::Verdict> {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
    if (!status.has_value()) {
      return std::unexpected(codec::change_log_error_of(results).value_or(
          base::Error{base::ErrorCode::malformed, "the status of a shard's change log"}));
    }
    return ShardRound::Verdict{.upper = status->upper,
                               .repeats_because = check == nullptr ? "" : check(*status)};
  };
  return {.encode = encode_step, .judge = judge};
}

}  // namespace ostraka::standby
