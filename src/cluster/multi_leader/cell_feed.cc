#include "cluster/multi_leader/cell_feed.h"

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
      retry_(parts_.host.executor.make_timer(
          [this] { position_.is_before_copy() ? survey(/*must_copy=*/true) : read_page(); })),
      position_(std::move(start)) {
  survey(/*must_copy=*/false);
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

void CellFeed::fail(base::Error error) {
  error_ = std::move(error);
  parts_.on_progress();
}

void CellFeed::survey(bool must_copy) {
  is_waiting_ = true;
  local_.survey([this, must_copy](const base::Result<codec::CellPage>& status) {
    if (!status.has_value()) {
      fail(status.error());
    } else if (must_copy || status->intact_since != position_.intact_since) {
      begin(*status, /*must_copy=*/true);
    } else {
      check_lineage(*status);
    }
  });
}

// A copy cannot repair a rollback. The site has continued its counters from older totals, which
// would replace the newer totals, and it has keys whose tombstones the others have collected.
void CellFeed::check_lineage(const codec::CellPage& status) {
  const changes::LineageCheck::Cursor cursor{position_.row.timestamp, {local_.id()}};
  check_ = std::make_unique<changes::LineageCheck>(
      parts_.host.executor, parts_.shards, std::vector{cursor}, [this, status] {
        if (check_->verdict()->has_value()) {
          begin(status, position_.row < codec::ChangeRowId::end_of(status.complete_after));
          return;
        }
        // An unsafe recovery since the first survey also loses writes, but begins new tallies.
        local_.survey([this](const base::Result<codec::CellPage>& now) {
          if (now.has_value() && now->intact_since != position_.intact_since) {
            begin(*now, /*must_copy=*/true);
          } else {
            fail(now.has_value() ? check_->verdict()->error() : now.error());
          }
        });
      });
}

// A copy takes its timestamp from a shard's clock. Every clock may have skipped the start of the
// log, so check_lineage() would take a neighbour that resumes there as proof of a rollback.
void CellFeed::begin(const codec::CellPage& status, bool must_copy) {
  is_waiting_ = must_copy && status.now < status.complete_after;
  if (is_waiting_) {
    position_ = {.is_copying = true};  // a neighbour that resumes here starts a new copy
    close_and_retry(status.complete_after);
  } else if (must_copy) {
    const Timestamp start = status.resolved >= status.complete_after ? status.resolved : status.now;
    position_ = {.intact_since = status.intact_since,
                 .is_copying = true,
                 .row = codec::ChangeRowId::end_of(start)};
  }
  parts_.on_progress();
}

void CellFeed::fill() {
  if (is_waiting_ || is_full() || error_.has_value()) {
    return;
  }
  position_.is_copying ? read_page() : read_log();
}

void CellFeed::read_page() {
  is_waiting_ = true;
  local_.scan({.position = position_.next_key, .mode = codec::ScanCellsStep::Mode::copy},
              [this](base::Result<codec::CellPage> page) {
                page.has_value() ? on_page(*std::move(page)) : fail(page.error());
              });
}

void CellFeed::on_page(codec::CellPage page) {
  const Timestamp log_start = position_.row.timestamp;
  if (page.resolved >= log_start) {
    ready_.append(page.cells);
    position_.is_copying = !page.next.empty();
    position_.next_key = std::move(page.next);
    is_waiting_ = false;
    parts_.on_progress();
    return;
  }
  // The shard could still write a change that is neither in this page nor in the rest of the log.
  close_and_retry(log_start);
}

void CellFeed::close_and_retry(Timestamp log_start) {
  // After an unsafe recovery the log starts in the future, and closing that timestamp would move
  // the shard's clock ahead.
  if (log_start <= local_.log_time()) {
    codec::CommandBuilder close;
    close.add(codec::CloseTimestampStep{local_.id(), position_.next_key, log_start}.encode());
    local_.ask(std::move(close), [](const base::Result<std::string>& /*the retry shows it*/) {});
  }
  retry_->arm(parts_.host.executor.now() + kPageRetry);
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
      survey(/*must_copy=*/true);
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
