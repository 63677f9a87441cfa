#include "routing/changes/reader.h"

#include "base/assert.h"
#include "port/task/wait.h"
#include "routing/changes/internal/row_merge.h"
#include "routing/changes/internal/tracker.h"
#include "routing/changes/lineage_check.h"

#include <algorithm>
#include <utility>

namespace ostraka::changes {
namespace {

std::size_t payload_bytes(const codec::Change& change) {
  return change.key.size() + change.group.size() + change.name.size() +
         change.old_value.value_or("").size() + change.new_value.value_or("").size();
}

port::Task<base::Status> check_resumed_id(Shards* shards, model::KeyspaceId keyspace, ChangeId id) {
  // A client may have built the first or last ID of a millisecond from a time that the clock of an
  // idle shard has not reached. An entry then extends the shard's present timeline to that time.
  const codec::StreamId parts = to_stream_id(id);
  const auto ms = static_cast<std::int64_t>(parts.ms);
  if (parts.number == 1 || id == ChangeId::end_of(codec::last_timestamp_of(ms))) {
    const codec::Timestamp now = codec::last_timestamp_of(shards->log_time().as_milliseconds());
    const codec::CloseTimestampStep step{.keyspace = keyspace,
                                         .timestamp = std::min(id.timestamp, now)};
    codec::CommandBuilder close;
    close.add(step.encode());
    // After a failure, the ID may still lie in a timeline.
    static_cast<void>(co_await port::completion<base::Result<std::string>>(
        [&](auto done) { shards->ask(std::move(close), std::move(done)); }));
  }
  const LineageCheck::Cursor cursor{id.timestamp, {keyspace}};
  co_return co_await check_lineage(shards, cursor);
}

}  // namespace

Reader::Reader(std::shared_ptr<Tracker> tracker, Start start, std::size_t budget_bytes)
    : tracker_(std::move(tracker)),
      start_(start),
      budget_bytes_(budget_bytes),
      listener_(std::make_shared<Tracker::Listener>([this] { wake(); })),
      tasks_(tracker_->executor()) {
  tracker_->subscribe(listener_);
  if (start.kind == Start::Kind::now) {
    catch_up();
  } else if (start.kind == Start::Kind::resume) {
    tasks_.spawn(check_resumed_id(&tracker_->shards(), tracker_->keyspace(), start.id),
                 [this](const base::Status& verdict) {
                   lineage_verdict_ = verdict;
                   wake();
                 });
  }
}

Reader::~Reader() = default;

void Reader::catch_up() {
  // The barrier of a reader that starts now also fixes its start.
  if (barrier_ == nullptr || position_.has_value()) {
    barrier_ = tracker_->make_barrier();
  }
}

void Reader::reset_requests() {
  on_progress_ = nullptr;
  if (position_.has_value()) {
    barrier_.reset();
  }
}

void Reader::wake() {
  if (on_progress_ != nullptr) {
    std::exchange(on_progress_, nullptr)();
  }
}

bool Reader::find_start() {
  if (!tracker_->view().has_value() || (start_.kind == Start::Kind::now && !barrier_->is_reached) ||
      (start_.kind == Start::Kind::resume && !lineage_verdict_.has_value())) {
    return false;
  }
  if (start_.kind == Start::Kind::oldest && tracker_->view()->lacks_earlier_logs) {
    tracker_->find_earlier_logs();
    return false;
  }
  switch (start_.kind) {
    case Start::Kind::after:
    case Start::Kind::resume:
      last_taken_ = start_.id;
      break;
    case Start::Kind::oldest:
      last_taken_ = oldest_cursor();
      break;
    case Start::Kind::now:
      last_taken_ = ChangeId::end_of(barrier_->cursor);
      break;
  }
  position_ = last_taken_;
  return true;
}

base::Result<Progress> Reader::take(Batch& batch, const Limits& limits) {
  for (;;) {
    base::Result<std::optional<Progress>> step;
    if (tracker_->error().has_value()) {
      step = std::unexpected(*tracker_->error());
    } else if (!position_.has_value() && !find_start()) {
      return Progress::loading;
    } else if (lineage_verdict_.has_value() && !lineage_verdict_->has_value()) {
      // An earlier start of the log need not lie in a timeline.
      step = start_.id < oldest_cursor() ? base::fail(base::ErrorCode::cursor_too_old)
                                         : std::unexpected(lineage_verdict_->error());
    } else if (batch.events.size() >= limits.changes) {
      return Progress::full;
    } else if (*position_ >= limits.last) {
      return Progress::at_last;
    } else if (merge_ != nullptr && merge_->error().has_value()) {
      step = on_error(*merge_->error());
    } else {
      step = row_left_ == 0 ? next_row(limits) : next_change(batch, limits);
    }
    if (!step.has_value()) {
      has_failed_ = true;
      return std::unexpected(step.error());
    }
    if (step->has_value()) {
      return **step;
    }
  }
}

// Retention may overtake a reader that starts at the oldest change. Until it has taken a change, it
// can start again from the next view.
base::Result<std::optional<Progress>> Reader::on_error(const base::Error& error) {
  if (error.code != base::ErrorCode::cursor_too_old || start_.kind != Start::Kind::oldest ||
      has_taken_) {
    return std::unexpected(error);
  }
  merge_.reset();
  row_left_ = 0;
  position_.reset();
  tracker_->forget_earlier_logs();
  barrier_ = tracker_->make_barrier();
  return Progress::loading;
}

base::Result<std::optional<Progress>> Reader::next_row(const Limits& limits) {
  if (merge_ == nullptr) {
    const View& view = *tracker_->view();
    const codec::Timestamp finished = position_->finished_timestamp();
    if (finished < view.complete_after && view.lacks_earlier_logs) {
      tracker_->find_earlier_logs();
      return Progress::loading;
    }
    if (finished < view.complete_after) {
      return on_error({base::ErrorCode::cursor_too_old, {}});
    }
    if (finished >= view.frontier) {
      return barrier_ == nullptr || barrier_->is_reached ? Progress::caught_up : Progress::loading;
    }
    merge_ = std::make_unique<RowMerge>(*tracker_, MergedRowId::end_of(finished), KeyspaceStarts(),
                                        budget_bytes_, [this] { wake(); });
    numbered_ = {};
  }
  if (!merge_->is_ready()) {
    return Progress::loading;
  }
  const MergedRowId* const next = merge_->peek();
  if (next == nullptr) {
    position_ = std::max(*position_, ChangeId::end_of(merge_->until()));
    merge_.reset();
    row_.reset();
    return std::nullopt;
  }
  if (next->row.timestamp > limits.last.timestamp) {
    position_ = std::max(*position_, limits.last);
    return Progress::at_last;
  }
  if (std::optional<MergedRow> row = merge_->pop()) {
    if (row->id.row.timestamp != numbered_.timestamp) {
      numbered_ = {.timestamp = row->id.row.timestamp};
    }
    row_ = std::move(row->changes);
    row_changes_ = codec::ChangeReader(*row_);
    row_left_ = row->count;
  }
  return std::nullopt;
}

base::Result<std::optional<Progress>> Reader::next_change(Batch& batch, const Limits& limits) {
  ChangeId id{.timestamp = numbered_.timestamp, .rank = numbered_.rank + 1};
  if (id.ends_timestamp()) {
    return base::fail(base::ErrorCode::too_large, "too many changes have the same timestamp");
  }
  if (row_left_ == 1) {  // only the next row tells whether the timestamp ends here
    if (!merge_->is_ready()) {
      return Progress::loading;
    }
    const MergedRowId* const next = merge_->peek();
    id.rank = next == nullptr || next->row.timestamp != id.timestamp ? kLastRank : id.rank;
  }
  const bool is_wanted = id > *position_;
  if (is_wanted && id > limits.last) {
    return Progress::at_last;
  }
  if (is_wanted && batch.bytes >= limits.bytes) {
    return Progress::full;
  }
  codec::Change change;
  OSTRAKA_ASSIGN(const bool is_read, row_changes_.next(change));
  if (!is_read) {
    return base::fail(base::ErrorCode::malformed, "a row has fewer changes than it announces");
  }
  --row_left_;
  ++numbered_.rank;
  if (is_wanted) {
    if (batch.rows.empty() || batch.rows.back() != row_) {
      batch.rows.push_back(row_);
    }
    batch.events.push_back({.id = id, .change = change});
    batch.bytes += payload_bytes(change);
    position_ = id;
    last_taken_ = id;
    has_taken_ = true;
  }
  return std::nullopt;
}

bool Reader::continues_at(model::KeyspaceId keyspace, Start start) const {
  // Before its first change, a reader from the oldest change would skip a gap without an error.
  const bool has_fixed_start = has_taken_ || start_.kind != Start::Kind::oldest;
  if (tracker_->keyspace() != keyspace || has_failed_ || tracker_->error().has_value() ||
      !has_fixed_start || !position_.has_value()) {
    return false;
  }
  if (start.kind == Start::Kind::resume) {  // any other ID has to be checked
    return start.id == last_taken_ && (has_taken_ || start_.kind != Start::Kind::after);
  }
  return start.kind == Start::Kind::after && last_taken_ <= start.id && start.id <= *position_;
}

ChangeId Reader::oldest_cursor() const {
  OSTRAKA_ASSERT(tracker_->view().has_value(), "no shard has been asked yet");
  return ChangeId::end_of(tracker_->view()->complete_after);
}

std::optional<Holdup> Reader::holdup() const {
  std::optional<Holdup> own = merge_ == nullptr ? std::nullopt : merge_->holdup();
  return own.has_value() ? std::move(own) : tracker_->holdup();
}

std::size_t Reader::held_bytes() const {
  return (merge_ == nullptr ? 0 : merge_->held_bytes()) + (row_ == nullptr ? 0 : row_->size());
}

}  // namespace ostraka::changes
