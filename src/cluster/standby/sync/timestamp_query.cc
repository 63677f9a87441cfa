#include "cluster/standby/sync/timestamp_query.h"

#include "cluster/standby/parts.h"
#include "codec/changes/change_log.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kTimestampRequestTimeout = base::Duration::seconds(1);
// More would let the query of a large keyspace use up the router's limit for calls.
constexpr std::size_t kTimestampRequestsMax = 256;

}  // namespace

base::Duration poll_pause_after(base::Duration waited) {
  return std::clamp(waited / 8, base::Duration::milliseconds(1), base::Duration::milliseconds(100));
}

TimestampQuery::TimestampQuery(const LocalCluster& cluster, const Footprint& footprint, OnDone done)
    : cluster_(cluster),
      done_(std::move(done)),
      began_(cluster.executor.now()),
      timer_(cluster.executor.make_timer([this] {
        for (Question& question : std::exchange(paused_, {})) {
          unsent_.push_back(std::move(question));
        }
        proceed();
      })) {
  for (const PositionRange& range : footprint.ranges()) {
    add_shards_of(range);
  }
  if (unsent_.empty()) {
    timer_->arm(began_);
  } else {
    proceed();
  }
}

// Dividing a whole keyspace in advance lets its shards be asked in parallel.
void TimestampQuery::add_shards_of(const PositionRange& range) {
  const std::span<const model::ShardRecord> shards = cluster_.map().shards(range.keyspace);
  if (shards.empty() || !range.lower.empty() || !range.upper.empty()) {
    unsent_.push_back({.range = range});
    return;
  }
  std::string lower;
  for (const model::ShardRecord& shard : shards.subspan(1)) {
    unsent_.push_back({.range = {.keyspace = range.keyspace,
                                 .lower = std::exchange(lower, shard.bounds.lower),
                                 .upper = shard.bounds.lower}});
  }
  unsent_.push_back({.range = {.keyspace = range.keyspace, .lower = std::move(lower)}});
}

void TimestampQuery::proceed() {
  while (!unsent_.empty() && calls_.size() < kTimestampRequestsMax) {
    Question question = std::move(unsent_.front());
    unsent_.pop_front();
    codec::CommandBuilder command;
    command.add(codec::ChangeLogStatusStep{
        .keyspace = question.range.keyspace, .position = question.range.lower, .passes_fence = true}
                    .encode());
    calls_.spawn(
        cluster_.client().call(std::move(command),
                               cluster_.executor.now() + kTimestampRequestTimeout),
        [this, question = std::move(question)](const base::Result<std::string>& results) mutable {
          on_results(std::move(question), results);
          proceed();
        });
  }
  if (calls_.empty() && paused_.empty()) {
    OnDone done = std::move(done_);
    done(latest_);
  }
}

void TimestampQuery::on_results(Question question, const base::Result<std::string>& results) {
  PositionRange& range = question.range;
  const router::ShardMap& map = cluster_.map();
  const model::KeyspaceRecord* const record = map.keyspace(range.keyspace);
  if (map.was_dropped(range.keyspace) || (record != nullptr && !can_be_followed(*record))) {
    return;
  }
  const std::optional<codec::ChangeLogStatus> status =
      results.has_value() ? codec::read_change_log_status(*results) : std::nullopt;
  if (!status.has_value()) {
    repeat(std::move(question));
    return;
  }
  // The rest of the range is in another shard, which has a clock of its own.
  if (!status->upper.empty() && (range.upper.empty() || status->upper < range.upper)) {
    unsent_.push_back({.range = {.keyspace = range.keyspace,
                                 .lower = status->upper,
                                 .upper = std::exchange(range.upper, status->upper)}});
  }
  const codec::Timestamp first_clock = question.first_clock.value_or(status->now);
  question.first_clock = first_clock;
  if (status->retention_ms == 0 ||
      (status->oldest_pending != 0 && status->oldest_pending <= first_clock)) {
    repeat(std::move(question));
    return;
  }
  latest_ = std::max({latest_, status->latest_change, status->complete_after});
}

void TimestampQuery::repeat(Question question) {
  if (paused_.empty()) {
    const base::Instant now = cluster_.executor.now();
    timer_->arm(now + poll_pause_after(now - began_));
  }
  paused_.push_back(std::move(question));
}

}  // namespace ostraka::standby
