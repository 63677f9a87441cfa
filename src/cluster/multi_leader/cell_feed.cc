#include "cluster/multi_leader/cell_feed.h"

#include "base/assert.h"
#include "port/task/wait.h"
#include "routing/changes/lineage_check.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::multi_leader {
namespace {

// The neighbour locks the keys of a reply while it merges them.
constexpr std::size_t kReplyBytes = std::size_t{128} << 10;
constexpr std::size_t kTimestampBytesMax = std::size_t{2} << 20;
constexpr base::Duration kPageRetry = base::Duration::milliseconds(50);

}  // namespace

CellFeed::CellFeed(Parts parts, Position start)
    : parts_(std::move(parts)),
      local_(parts_.host.executor, parts_.host.router, parts_.keyspace),
      position_(std::move(start)) {
  start_step(resume_or_begin_copy());
}

bool CellFeed::is_full() const { return ready_.size() >= kReplyBytes; }

std::string CellFeed::take() { return std::exchange(ready_, {}); }

std::optional<base::Instant> CellFeed::complete_as_of() const {
  return reader_ == nullptr ? std::nullopt : reader_->complete_as_of();
}

void CellFeed::advance_to(Timestamp timestamp) {
  if (reader_ != nullptr) {
    reader_->advance_to(timestamp);
  }
}

void CellFeed::fill() {
  if (is_waiting_ || is_full() || error_.has_value()) {
    return;
  }
  position_.is_copying ? start_step(copy_page()) : read_log();
}

void CellFeed::start_step(port::Task<base::Status> step) {
  OSTRAKA_ASSERT(!is_waiting_ && reader_ == nullptr, "only one step or reader moves the position");
  is_waiting_ = true;
  tasks_.spawn(std::move(step), [this](const base::Status& status) {
    is_waiting_ = false;
    if (!status.has_value()) {
      error_ = status.error();
    }
    parts_.on_progress();
  });
}

port::Task<base::Status> CellFeed::resume_or_begin_copy() {
  OSTRAKA_CO_ASSIGN(const codec::CellPage status, co_await local_.read_status());
  if (status.intact_since != position_.intact_since) {
    co_return co_await begin_copy(status);
  }
  const changes::LineageCheck::Cursor cursor{position_.row.timestamp, {local_.id()}};
  const base::Status lineage = co_await changes::check_lineage(&parts_.shards, cursor);
  if (!lineage.has_value()) {
    // An unsafe recovery since the first status also loses writes, but begins new tallies.
    OSTRAKA_CO_ASSIGN(const codec::CellPage later, co_await local_.read_status());
    if (later.intact_since != position_.intact_since) {
      co_return co_await begin_copy(later);
    }
    // A copy cannot repair a rollback. The site has continued its counters from older totals, which
    // would replace the newer totals, and it has keys whose tombstones the others have collected.
    co_return lineage;
  }
  if (position_.row < codec::ChangeRowId::end_of(status.complete_after)) {
    co_return co_await begin_copy(status);
  }
  co_return {};
}

port::Task<base::Status> CellFeed::begin_copy() {
  OSTRAKA_CO_ASSIGN(const codec::CellPage status, co_await local_.read_status());
  co_return co_await begin_copy(status);
}

// A copy takes its timestamp from a shard's clock. Every clock may have skipped the start of the
// log, so check_lineage() would take a neighbour that resumes there as proof of a rollback.
port::Task<base::Status> CellFeed::begin_copy(codec::CellPage status) {
  while (status.now < status.complete_after) {
    position_ = {.is_copying = true};  // a neighbour that resumes here starts a new copy
    parts_.on_progress();
    co_await close_and_pause(status.complete_after);
    OSTRAKA_CO_ASSIGN(status, co_await local_.read_status());
  }
  const Timestamp start = status.resolved >= status.complete_after ? status.resolved : status.now;
  OSTRAKA_ASSERT(start >= status.complete_after, "the log has every change after the copy's start");
  position_ = {.intact_since = status.intact_since,
               .is_copying = true,
               .row = codec::ChangeRowId::end_of(start)};
  co_return {};
}

port::Task<base::Status> CellFeed::copy_page() {
  const codec::ScanCellsStep step{.mode = codec::ScanCellsStep::Mode::copy};
  const Timestamp log_start = position_.row.timestamp;
  OSTRAKA_CO_ASSIGN(codec::CellPage page, co_await local_.scan(position_.next_key, step));
  // The shard could still write a change that is neither in this page nor in the rest of the log.
  while (page.resolved < log_start) {
    co_await close_and_pause(log_start);
    OSTRAKA_CO_ASSIGN(page, co_await local_.scan(position_.next_key, step));
  }
  ready_.append(page.cells);
  position_.is_copying = !page.next.empty();
  position_.next_key = std::move(page.next);
  co_return {};
}

port::Task<> CellFeed::close_and_pause(Timestamp log_start) {
  // After an unsafe recovery the log starts in the future, and closing that timestamp would move
  // the shard's clock ahead.
  if (log_start <= local_.log_time()) {
    codec::CommandBuilder close;
    close.add(codec::CloseTimestampStep{local_.id(), position_.next_key, log_start}.encode());
    tasks_.spawn(local_.call(std::move(close)),
                 [](const base::Result<std::string>& /*the retry shows it*/) {});
  }
  co_await port::delay(kPageRetry);
}

base::Status CellFeed::add_row(base::ByteView cells) {
  const auto decoded = codec::decode_cells(cells);
  if (!decoded.has_value()) {
    return base::fail(base::ErrorCode::corruption, "cells in the change log");
  }
  for (const codec::NamedCell& cell : *decoded) {
    if (cell.source != parts_.neighbour && (parts_.relays || cell.source.empty())) {
      codec::append_cell(partial_, {.key = cell.key, .name = cell.name, .state = cell.state});
    }
  }
  return {};
}

void CellFeed::read_log() {
  if (reader_ == nullptr) {
    const bool ends_timestamp = position_.complete_until() == position_.row.timestamp;
    reader_ = std::make_unique<changes::MergedReader>(
        parts_.host.executor, parts_.shards, changes::KeyspaceStarts{{local_.id(), 0}},
        ends_timestamp ? changes::MergedRowId::end_of(position_.row.timestamp)
                       : changes::MergedRowId{local_.id(), position_.row});
  }
  while (!is_full()) {
    const base::Result<std::optional<changes::MergedRow>> row = reader_->next();
    if (!row.has_value() && row.error().code == base::ErrorCode::cursor_too_old) {
      reader_.reset();
      partial_.clear();
      start_step(begin_copy());
      return;
    }
    const base::Status added = !row.has_value()   ? std::unexpected(row.error())
                               : row->has_value() ? add_row(*(*row)->changes)
                                                  : base::Status();
    if (!added.has_value()) {
      error_ = added.error();
      return;
    }
    if (reader_->position().ends_timestamp() || partial_.size() >= kTimestampBytesMax) {
      ready_.append(std::exchange(partial_, {}));
      position_.row = reader_->position().row;
    }
    if (!row->has_value()) {
      reader_->wait([this] { parts_.on_progress(); });
      return;
    }
  }
}

}  // namespace ostraka::multi_leader
