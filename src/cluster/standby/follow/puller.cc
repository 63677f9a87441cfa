#include "cluster/standby/follow/puller.h"

#include "cluster/link/call.h"
#include "codec/standby/steps.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace ostraka::standby {
namespace {

// A timestamp above these limits is applied in steps, during which its keyspaces refuse reads. They
// are therefore higher than those of a usual transaction.
constexpr std::size_t kTimestampChangesMax = 2 * codec::kApplyChangesOperationsMax;
constexpr std::size_t kTimestampBytesMax = 4 * codec::kApplyChangesBytesMax;
constexpr std::size_t kQueuedChangesMax = 2 * kTimestampChangesMax;
constexpr std::size_t kQueuedBytesMax = kTimestampBytesMax;

constexpr base::Duration kRetryPauseMin = base::Duration::milliseconds(20);
constexpr base::Duration kRetryPauseMax = base::Duration::milliseconds(500);
constexpr base::Duration kUpgradeProbeInterval = base::Duration::seconds(5);

struct TimestampSize {
  std::size_t segments = 0;
  std::size_t changes = 0;
  std::size_t bytes = 0;
  bool flushes_shards = false;

  // A single change cannot be divided, however large it is.
  [[nodiscard]] bool needs_steps() const {
    return flushes_shards || changes > kTimestampChangesMax ||
           (changes > 1 && bytes > kTimestampBytesMax);
  }
};

TimestampSize size_of_timestamp(const std::deque<Segment>& queue, std::size_t first) {
  TimestampSize size;
  for (const Segment& segment : queue | std::views::drop(first)) {
    if (segment.timestamp != queue[first].timestamp) {
      break;
    }
    ++size.segments;
    size.changes += segment.count;
    size.bytes += segment.changes.size();
    size.flushes_shards =
        size.flushes_shards || (segment.has_flush && model::is_partitioned(segment.keyspace));
  }
  return size;
}

}  // namespace

base::Duration next_retry_pause(base::Duration previous) {
  return std::clamp(previous * 2, kRetryPauseMin, kRetryPauseMax);
}

changes::KeyspaceStarts pulled_parts(const Progress& progress) {
  changes::KeyspaceStarts parts;
  for (const PartProgress& part : progress.parts) {
    if (part.state < PartState::copied) {
      return {};
    }
    parts[part.source] = part.copied_at;
  }
  return parts;
}

QueueHead head_of(const std::deque<Segment>& queue, codec::Timestamp finished,
                  std::size_t changes_max) {
  QueueHead head{.kind = QueueHead::Kind::apply, .timestamp = finished};
  std::size_t bytes = 0;
  while (head.segments < queue.size()) {
    const codec::Timestamp timestamp = queue[head.segments].timestamp;
    const TimestampSize size = size_of_timestamp(queue, head.segments);
    if (head.segments == 0 && (size.needs_steps() || timestamp > finished)) {
      return {.kind = size.needs_steps() ? QueueHead::Kind::stage : QueueHead::Kind::wait,
              .timestamp = timestamp};
    }
    const bool fits = head.changes + size.changes <= changes_max &&
                      bytes + size.bytes <= codec::kApplyChangesBytesMax;
    if (head.segments > 0 && (size.needs_steps() || timestamp > finished || !fits)) {
      head.timestamp = timestamp - 1;
      break;
    }
    head.segments += size.segments;
    head.changes += size.changes;
    bytes += size.bytes;
  }
  return head;
}

Puller::Puller(port::Executor& executor, link::Link& link, const Progress& progress,
               Listener listener, codec::Timestamp wanted)
    : executor_(executor),
      link_(link),
      progress_(progress),
      listener_(std::move(listener)),
      request_{.parts = pulled_parts(progress)} {
  codec::Timestamp after = progress.applied;
  if (!request_.parts.empty()) {
    const auto [earliest, latest] = std::ranges::minmax(std::views::values(request_.parts));
    after = std::max(after, earliest);
    wanted_ = latest;
  }
  request_.after = changes::MergedRowId::end_of(after);
  hurry_to(wanted);
}

codec::Timestamp Puller::significant() const {
  return std::min(finished(), std::max(latest_event_, wanted_));
}

void Puller::hurry_to(codec::Timestamp timestamp) {
  wanted_ = std::max(wanted_, timestamp);
  is_hurried_ = true;
  tasks_.cancel();
  tasks_.spawn(keep_pulling());
}

bool Puller::is_full() const {
  return (queued_bytes_ >= kQueuedBytesMax || queued_changes_ >= kQueuedChangesMax) &&
         head_of(queue_, finished(), 0).kind != QueueHead::Kind::wait;
}

port::Task<> Puller::keep_pulling() {
  while (true) {
    while (is_full()) {
      co_await dequeued_.wait();
    }
    const base::Instant sent_at = executor_.now();
    request_.wanted =
        is_hurried_ || wanted_ > finished() ? std::max<codec::Timestamp>(wanted_, 1) : 0;
    request_.known_below = progress_.source_next_keyspace;
    const bool asks_settings = sent_at >= asks_settings_from_ && listener_.wants_settings();
    request_.wants_parameters =
        asks_settings && sent_at >= asks_parameters_from_ && listener_.wants_parameters();
    const bool lacks_parameters =
        request_.wants_parameters && settings_.has_value() && !settings_->parameters.has_value();
    request_.known_settings =
        asks_settings ? std::optional(lacks_parameters ? 0 : settings_version_) : std::nullopt;
    std::string request = encode(DataRequest{.pair = progress_.pair, .body = request_});
    const base::Result<std::string> reply =
        co_await link::call_link(&link_, std::move(request), sent_at + kDataCallDeadline);

    if (!reply.has_value() && reply.error().code == base::ErrorCode::format_unknown &&
        request_.known_settings.has_value()) {
      // The primary is older.
      (request_.wants_parameters ? asks_parameters_from_ : asks_settings_from_) =
          executor_.now() + kUpgradeProbeInterval;
    } else if (const base::Status taken = take_reply(reply, sent_at); !taken.has_value()) {
      pause_ = next_retry_pause(pause_);
      listener_.on_error(taken.error());
      co_await port::delay(pause_);
    } else if (request_.parts.empty()) {
      co_return;  // only a catalog was wanted
    }
  }
}

base::Status Puller::take_reply(const base::Result<std::string>& encoded, base::Instant sent_at) {
  if (!encoded.has_value()) {
    return std::unexpected(encoded.error());
  }
  OSTRAKA_ASSIGN(PullReply reply, decode_pull_reply(*encoded));
  if (reply.position < request_.after ||
      (!reply.segments.empty() && reply.segments.front().timestamp <= finished())) {
    return base::fail(base::ErrorCode::malformed, "the primary sent changes again");
  }
  for (Segment& segment : reply.segments) {
    queued_bytes_ += segment.changes.size();
    queued_changes_ += segment.count;
    queue_.push_back(std::move(segment));
  }
  request_.after = std::move(reply.position);
  latest_event_ = std::max(latest_event_, reply.latest_event);
  groups_ = std::move(reply.groups);
  if (reply.catalog.settings.has_value()) {
    settings_ = reply.catalog.settings;
    settings_version_ = reply.directory_version;
  } else if (groups_.has_value()) {
    reply.catalog.settings = settings_;
  }
  if (reply.complete_offset_ms.has_value()) {
    backlog_end_ = backlog_end_.value_or(latest_event_);
    // Heartbeats must not pile up while nothing can be applied.
    if (reply.segments.empty() && !marks_.empty()) {
      marks_.pop_back();
    }
    marks_.push_back(
        {.finished = finished(),
         .complete_at = sent_at + base::Duration::milliseconds(*reply.complete_offset_ms)});
  }
  is_hurried_ = false;
  pause_ = {};
  listener_.on_reply(std::move(reply.catalog), std::move(reply.holdup), encoded->size());
  return {};
}

void Puller::pop_front() {
  queued_bytes_ -= queue_.front().changes.size();
  queued_changes_ -= queue_.front().count;
  queue_.pop_front();
  dequeued_.notify_all();
}

std::optional<base::Instant> Puller::consume(codec::Timestamp timestamp) {
  while (!queue_.empty() && queue_.front().timestamp <= timestamp) {
    pop_front();
  }
  std::optional<base::Instant> complete_at;
  for (; !marks_.empty() && marks_.front().finished <= timestamp; marks_.pop_front()) {
    complete_at = marks_.front().complete_at;
  }
  return complete_at;
}

}  // namespace ostraka::standby
