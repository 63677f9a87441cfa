#include "routing/changes/merged_reader.h"

#include "routing/changes/internal/row_merge.h"
#include "routing/changes/internal/tracker.h"

#include <algorithm>
#include <ranges>
#include <vector>

namespace ostraka::changes {
namespace {

constexpr std::size_t kMergedReadAheadBytes = std::size_t{4} << 20;

std::vector<model::KeyspaceId> ids_of(const KeyspaceStarts& keyspaces) {
  const auto ids = std::views::keys(keyspaces);
  return {ids.begin(), ids.end()};
}

}  // namespace

MergedReader::MergedReader(port::Executor& executor, Shards& shards, KeyspaceStarts keyspaces,
                           MergedRowId after)
    : keyspaces_(std::move(keyspaces)),
      tracker_(std::make_shared<Tracker>(executor, shards, ids_of(keyspaces_))),
      listener_(std::make_shared<Tracker::Listener>([this] { wake(); })),
      position_(std::move(after)) {
  tracker_->subscribe(listener_);
}

MergedReader::~MergedReader() = default;

void MergedReader::wake() {
  if (on_progress_ != nullptr) {
    std::exchange(on_progress_, nullptr)();
  }
}

void MergedReader::advance_to(codec::Timestamp timestamp) { tracker_->advance_to(timestamp); }

// Returns false at the frontier.
base::Result<bool> MergedReader::begin_merge() {
  if (!tracker_->view().has_value()) {
    return false;
  }
  const codec::Timestamp finished = position_.finished_timestamp();
  for (const AnchorRange& range : tracker_->view()->ranges) {
    if (std::max(finished, keyspaces_.at(range.keyspace)) < range.complete_after) {
      if (!tracker_->view()->lacks_earlier_logs) {
        return base::fail(base::ErrorCode::cursor_too_old);
      }
      tracker_->find_earlier_logs();
      return false;
    }
  }
  if (finished >= tracker_->view()->frontier) {
    return false;
  }
  merge_ = std::make_unique<RowMerge>(*tracker_, position_, keyspaces_, kMergedReadAheadBytes,
                                      [this] { wake(); });
  return true;
}

base::Result<std::optional<MergedRow>> MergedReader::next() {
  if (tracker_->error().has_value()) {
    return std::unexpected(*tracker_->error());
  }
  for (;;) {
    if (merge_ == nullptr) {
      OSTRAKA_ASSIGN(const bool has_begun, begin_merge());
      if (!has_begun) {
        return std::nullopt;
      }
    }
    if (merge_->error().has_value()) {
      return std::unexpected(*merge_->error());
    }
    if (!merge_->is_ready()) {
      return std::nullopt;
    }
    if (merge_->peek() == nullptr) {
      position_ = MergedRowId::end_of(merge_->until());
      merge_.reset();
    } else if (std::optional<MergedRow> row = merge_->pop()) {
      const codec::Timestamp timestamp = row->id.row.timestamp;
      const bool is_last = merge_->is_ready() &&
                           (merge_->peek() == nullptr || merge_->peek()->row.timestamp > timestamp);
      position_ = is_last ? MergedRowId::end_of(timestamp) : row->id;
      return row;
    }
  }
}

bool MergedReader::is_at_frontier() const {
  return merge_ == nullptr && tracker_->view().has_value() &&
         position_.finished_timestamp() >= tracker_->view()->frontier;
}

std::optional<base::Instant> MergedReader::complete_as_of() const {
  const std::optional<base::Instant> caught_up_at = tracker_->caught_up_at();
  if (!caught_up_at.has_value() || is_at_frontier()) {
    return caught_up_at;
  }
  const std::int64_t behind_ms = tracker_->shards().log_time().as_milliseconds() -
                                 (position_.finished_timestamp() / codec::kTimestampsPerMs);
  return std::min(*caught_up_at,
                  tracker_->executor().now() - base::Duration::milliseconds(behind_ms));
}

codec::Timestamp MergedReader::latest_event() const {
  codec::Timestamp latest = 0;
  if (tracker_->view().has_value()) {
    for (const AnchorRange& range : tracker_->view()->ranges) {
      latest = std::max({latest, range.latest_change, range.complete_after});
    }
  }
  return latest;
}

std::optional<Holdup> MergedReader::holdup() const {
  std::optional<Holdup> own = merge_ == nullptr ? std::nullopt : merge_->holdup();
  return own.has_value() ? std::move(own) : tracker_->holdup();
}

}  // namespace ostraka::changes
