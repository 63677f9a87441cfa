#include "gateway/resp/changes/collector.h"

#include "base/assert.h"

#include <utility>

namespace ostraka::gateway::resp {

using changes::Progress;

Collector::Collector(port::Executor& executor, changes::Streams& streams, base::Duration patience)
    : executor_(executor),
      streams_(streams),
      patience_(patience),
      timer_(executor.make_timer([this] { proceed_soon(); })) {}

void Collector::collect(const changes::Keyspace& keyspace, const ChangeQuery& query,
                        Callbacks callbacks) {
  OSTRAKA_ASSERT(reader_ == nullptr, "one query at a time");
  query_ = query;
  callbacks_ = std::move(callbacks);
  gives_up_at_.reset();
  reader_ = streams_.open(keyspace, query.start);
  if (!query.block_until.has_value()) {
    reader_->catch_up();
  }
  proceed_soon();
}

// A callback may destroy this object, which must not happen within its timer's closure.
void Collector::proceed_soon() {
  executor_.post([weak = weak_from_this()] {
    if (const std::shared_ptr<Collector> self = weak.lock()) {
      self->proceed();
    }
  });
}

void Collector::proceed() {
  if (reader_ == nullptr) {
    return;
  }
  const base::Result<Progress> progress = reader_->take(batch_, query_.limits);
  const base::Instant now = executor_.now();
  const bool has_part = !batch_.events.empty() && query_.accepts_part;
  if (!progress.has_value()) {
    finish(has_part ? Progress::full : progress);  // the next query meets the error again
    return;
  }
  const bool is_loading = *progress == Progress::loading;
  const bool blocks = *progress == Progress::caught_up && batch_.events.empty() &&
                      now < query_.block_until.value_or(now);
  if (!is_loading && !blocks) {
    finish(progress);
    return;
  }
  gives_up_at_ = is_loading ? std::optional(gives_up_at_.value_or(now + patience_)) : std::nullopt;
  if (is_loading && now >= *gives_up_at_) {
    const std::optional<changes::Holdup> holdup = reader_->holdup();
    finish(has_part ? base::Result<Progress>(Progress::full)
                    : base::fail(base::ErrorCode::deadline_exceeded,
                                 holdup.has_value() ? holdup->to_string() : "its shards are slow"));
    return;
  }
  timer_->arm(is_loading ? *gives_up_at_ : *query_.block_until);
  reader_->wait([this] { shared_from_this()->proceed(); });
  if (blocks) {
    callbacks_.on_blocked();
  }
}

void Collector::finish(base::Result<Progress> progress) {
  timer_->disarm();
  changes::Batch batch = std::exchange(batch_, {});
  base::Result<Collected> collected;
  if (progress.has_value()) {
    collected = Collected{.batch = std::move(batch),
                          .progress = *progress,
                          .position = *reader_->position(),
                          .oldest_cursor = reader_->oldest_cursor()};
  } else {
    collected = std::unexpected(std::move(progress).error());
  }
  streams_.park(std::move(reader_));
  std::exchange(callbacks_.done, nullptr)(std::move(collected));
}

std::size_t Collector::held_bytes() const {
  return batch_.bytes + (reader_ == nullptr ? 0 : reader_->held_bytes());
}

}  // namespace ostraka::gateway::resp
