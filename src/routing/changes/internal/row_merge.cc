#include "routing/changes/internal/row_merge.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::changes {
namespace {

constexpr std::size_t kPagesInFlightMax = 16;
constexpr std::size_t kPageBytesMax = std::size_t{256} << 10;

std::size_t bytes_of(const MergedRow& row) {
  return sizeof(row) + row.id.row.anchor.size() + row.changes->size();
}

}  // namespace

RowMerge::RowMerge(const Tracker& tracker, MergedRowId after, const KeyspaceStarts& starts,
                   std::size_t budget_bytes, std::function<void()> on_ready)
    : until_(tracker.view()->frontier),
      budget_bytes_(budget_bytes),
      wanted_rows_(tracker.shards().wanted_rows()),
      on_ready_(std::move(on_ready)),
      after_(std::move(after)),
      requests_(tracker.executor(), tracker.shards()) {
  for (const AnchorRange& range : tracker.view()->ranges) {
    const auto found = starts.find(range.keyspace);
    const codec::Timestamp start =
        std::max(range.starts_after, found == starts.end() ? 0 : found->second);
    if (range.latest_change > std::max(start, after_.finished_timestamp()) && start < until_) {
      unread_.push_back(&sources_.emplace_back(Source{.keyspace = range.keyspace,
                                                      .stored_in = range.stored_in,
                                                      .start = start,
                                                      .lower = range.lower,
                                                      .upper = range.upper}));
    }
  }
  read_pages();
}

const MergedRowId* RowMerge::peek() const {
  OSTRAKA_ASSERT(is_ready(), "an unread range may have an earlier row");
  return heads_.empty() ? nullptr : &heads_.begin()->first;
}

std::optional<MergedRow> RowMerge::pop() {
  OSTRAKA_ASSERT(peek() != nullptr, "no row is left");
  Source& source = *heads_.begin()->second;
  heads_.erase(heads_.begin());
  source.is_due = source.rows.empty();
  std::optional<MergedRow> row;
  if (!source.is_due) {
    row = std::move(source.rows.front());
    source.rows.pop_front();
    held_bytes_ -= bytes_of(*row);
    after_ = row->id;
  }
  if (!source.rows.empty()) {
    heads_.emplace(source.rows.front().id, &source);
  } else if (source.has_more) {
    unread_.push_back(&source);
    read_pages();
  }
  return row;
}

// Within a timestamp, the rows of a lower keyspace come first.
codec::ChangeRowId RowMerge::cursor_of(const Source& source) const {
  const codec::Timestamp passed =
      after_.row.timestamp - (source.keyspace < after_.keyspace ? 0 : 1);
  return std::max(
      source.keyspace == after_.keyspace ? after_.row : codec::ChangeRowId::end_of(passed),
      codec::ChangeRowId::end_of(source.start));
}

void RowMerge::read_pages() {
  while (!unread_.empty() && requests_.unanswered() < kPagesInFlightMax) {
    Source& source = *unread_.front();
    unread_.pop_front();
    // Half of the share leaves room for the row by which a page exceeds its size.
    const std::size_t share = std::min(budget_bytes_ / sources_.size() / 2, kPageBytesMax);
    const codec::ReadChangesStep step{
        .keyspace = source.stored_in,
        .position = source.lower,
        .end = source.upper,
        .after = cursor_of(source),
        .until = until_,
        .page_bytes = held_bytes_ < budget_bytes_ ? std::max<std::size_t>(share, 1) : 1,
        .rows = wanted_rows_};
    std::string storage;
    requests_.send(step.encode(storage), [this, &source](const base::Result<std::string>& results) {
      if (error_.has_value()) {
        return;
      }
      if (const base::Status status = take_page(source, results); status.has_value()) {
        read_pages();
      } else {
        error_ = status.error();
      }
      if (is_ready() || error_.has_value()) {
        const std::function<void()> on_ready = on_ready_;  // it may destroy this object
        on_ready();
      }
    });
  }
}

base::Status RowMerge::take_page(Source& source, const base::Result<std::string>& results) {
  if (!results.has_value()) {
    // The source of a migration is dropped once all its rows have expired.
    return results.error().code == base::ErrorCode::database_moves
               ? base::fail(base::ErrorCode::cursor_too_old)
               : std::unexpected(results.error());
  }
  const std::optional<codec::ChangePage> page = codec::read_change_page(*results);
  if (!page.has_value() || (!page->status.upper.empty() && page->status.upper <= source.lower)) {
    return base::fail(base::ErrorCode::malformed, "a page of a shard's change log");
  }
  const std::string& upper = page->status.upper;
  if (!upper.empty() && (source.upper.empty() || upper < source.upper)) {
    unread_.push_back(&sources_.emplace_back(Source{.keyspace = source.keyspace,
                                                    .stored_in = source.stored_in,
                                                    .start = source.start,
                                                    .lower = upper,
                                                    .upper = source.upper}));
    source.upper = upper;
  }
  if (page->rows.empty()) {
    source.has_more = false;
    return {};
  }
  if (page->rows.front().id <= cursor_of(source) || page->rows.back().id.timestamp > until_ ||
      !heads_
           .emplace(MergedRowId{.keyspace = source.keyspace, .row = page->rows.front().id}, &source)
           .second) {
    return base::fail(base::ErrorCode::malformed, "a shard sent changes that were not requested");
  }
  if (held_bytes_ >= budget_bytes_ && !source.is_due) {
    return {};
  }
  source.has_more = page->has_more;
  for (const codec::ChangeRow& row : page->rows) {
    source.rows.push_back({.id = {.keyspace = source.keyspace, .row = row.id},
                           .count = row.count,
                           .changes = std::make_shared<const std::string>(row.changes)});
    held_bytes_ += bytes_of(source.rows.back());
  }
  return {};
}

}  // namespace ostraka::changes
