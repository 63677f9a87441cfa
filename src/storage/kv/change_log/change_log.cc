#include "storage/kv/change_log/change_log.h"

#include "base/assert.h"
#include "codec/changes/change.h"
#include "codec/changes/change_log.h"
#include "storage/kv/change_log/row_key.h"
#include "storage/kv/standby/admission.h"
#include "storage/kv/state/shard_state.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kRowFormat = 1;
constexpr std::uint8_t kCellRowFormat = 2;
constexpr std::size_t kRowHeaderBytes = 1 + 4;
// Scores and counters fit, and cost less than their change's other fields.
constexpr std::size_t kShortValueBytes = 32;

// An unsharded keyspace has one anchor, and no epoch.
const model::ShardBounds& bounds_of(const ShardState& state) {
  static const model::ShardBounds kUnsharded{
      .keyspace = {}, .lower = {}, .upper = {}, .epoch = model::Epoch(0)};
  return state.meta.extent.bounds().has_value() ? *state.meta.extent.bounds() : kUnsharded;
}

std::int64_t standby_retention_ms(const ShardState& state, model::KeyspaceId keyspace) {
  return is_client_keyspace(keyspace) ? state.standby_fence.retention_ms : 0;
}

// The retention that a standby or the other sites of a multi-leader keyspace need.
std::int64_t replication_retention_ms(const ShardState& state, model::KeyspaceId keyspace) {
  return std::max(standby_retention_ms(state, keyspace),
                  std::int64_t{bounds_of(state).site.retention_s} * 1000);
}

std::int64_t trim_due_ms(const ShardState& state, model::KeyspaceId keyspace,
                         const ChangeStreamState& stream) {
  return stream.trim_due_ms(std::max(stream.setting_ms, replication_retention_ms(state, keyspace)));
}

void remove_rows(ShardState& state, const port::FamilyRange& rows) {
  state.buffer.batch->remove_range(rows.family, rows.lower, rows.upper);
}

}  // namespace

base::Result<codec::LogRowKind> decode_change_row(base::ByteView value, codec::ChangeRow& row) {
  base::Reader in(value);
  const std::uint8_t format = in.u8();
  if (format != kRowFormat && format != kCellRowFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "change log row");
  }
  row.count = in.u32();
  row.changes = in.rest();
  if (row.count == 0 || row.count > row.changes.size()) {
    return base::fail(base::ErrorCode::corruption, "change log row");
  }
  return format == kCellRowFormat ? codec::LogRowKind::cells : codec::LogRowKind::changes;
}

const ChangeStreamState* ChangeLog::find(model::KeyspaceId keyspace) const {
  const auto found = streams_.find(keyspace);
  return found == streams_.end() ? nullptr : &found->second;
}

std::int64_t ChangeLog::setting_of(model::KeyspaceId keyspace) const {
  const ChangeStreamState* const stream = find(keyspace);
  return stream != nullptr ? stream->setting_ms : 0;
}

std::int64_t ChangeLog::retention_of(model::KeyspaceId keyspace) const {
  return std::max(setting_of(keyspace), replication_retention_ms(state_, keyspace));
}

void ChangeLog::set_retention(model::KeyspaceId keyspace, std::int64_t setting_ms) {
  if (setting_ms <= 0 && replication_retention_ms(state_, keyspace) == 0) {
    if (streams_.erase(keyspace) > 0) {
      is_dirty_ = true;
      open_rows_.erase(keyspace);
      const model::ShardBounds& bounds = bounds_of(state_);
      remove_rows(state_, change_rows_between(keyspace, bounds.lower, bounds.upper));
    }
    return;
  }
  const auto [stream, is_new] = streams_.try_emplace(keyspace);
  // A multi-leader keyspace has logged only cells so far.
  const bool lacks_changes =
      state_.meta.extent.is_multi_leader() && stream->second.setting_ms == 0 && setting_ms > 0;
  stream->second.setting_ms = std::clamp<std::int64_t>(setting_ms, 0, codec::kRetentionMsMax);
  is_dirty_ = true;
  if (is_new || lacks_changes) {
    restart(keyspace);
  }
}

void ChangeLog::begin_for_sites(model::KeyspaceId keyspace) {
  // The entry that defines a shard has no log time.
  const auto created = base::WallTime::from_milliseconds(bounds_of(state_).site.created_ms);
  streams_[keyspace].intact_since = std::max<codec::Timestamp>(MvccState::timestamp_of(created), 1);
  restart(keyspace);
}

// Unrecorded writes may have the current timestamp, so recorded writes need a later one.
void ChangeLog::restart(model::KeyspaceId keyspace) {
  if (find(keyspace) != nullptr) {
    interrupt(keyspace);
    state_.mvcc.reach(state_.mvcc.now() + 1);
    state_.write_at(state_.mvcc.now());
  }
}

// The meta shard may still have rows of an earlier time in which it held the database.
void ChangeLog::continue_after(model::KeyspaceId keyspace, codec::Timestamp log_end) {
  if (const auto found = streams_.find(keyspace); found != streams_.end()) {
    found->second.complete_after = std::max(log_end, found->second.latest_change);
    is_dirty_ = true;
  }
}

void ChangeLog::interrupt(model::KeyspaceId keyspace) {
  if (const auto found = streams_.find(keyspace); found != streams_.end()) {
    found->second.complete_after = std::max(found->second.complete_after, state_.mvcc.now());
    is_dirty_ = true;
  }
}

void ChangeLog::interrupt_all() {
  for (const auto& [keyspace, stream] : streams_) {
    interrupt(keyspace);
  }
}

void ChangeLog::note_lost_writes() {
  for (auto& [keyspace, stream] : streams_) {
    stream.note_lost_writes(state_.mvcc.now());
    is_dirty_ = true;
  }
}

base::Status ChangeLog::begin_entry() {
  if (state_.meta.extent.frozen()) {
    return {};  // the neighbour reads this state from the engine, or already owns the rows
  }
  for (auto& [keyspace, stream] : streams_) {
    if (std::exchange(stream.is_recovered, false)) {
      // A consumer may have read lost writes, up to any timestamp that the lost replicas could have
      // closed. The survivor's clock may be far behind that, so the bound uses this entry's time.
      stream.complete_after = std::max(
          stream.complete_after, MvccState::bounded(state_.mvcc.now() + codec::kTimestampSkewMax));
      if (state_.meta.extent.is_multi_leader()) {
        stream.intact_since = std::max(stream.intact_since + 1, state_.mvcc.now());
      }
      is_dirty_ = true;
    }
    if (trim_due_ms(state_, keyspace, stream) <= state_.meta.applied.log_time.as_milliseconds()) {
      stream.trim(MvccState::timestamp_of(state_.meta.applied.log_time), retention_of(keyspace));
      OSTRAKA_TRY(drop_trimmed_rows(keyspace, stream));
    }
  }
  return {};
}

void ChangeLog::read_for_trim(base::WallTime log_time) {
  const model::ShardBounds& bounds = bounds_of(state_);
  for (const auto& [keyspace, stream] : streams_) {
    if (!state_.meta.extent.frozen() &&
        trim_due_ms(state_, keyspace, stream) <= log_time.as_milliseconds()) {
      std::ignore = find_anchors(state_.engine, keyspace, bounds.lower, bounds.upper);
    }
  }
}

void ChangeLog::trim_until(model::KeyspaceId keyspace, codec::Timestamp horizon) {
  const auto found = streams_.find(keyspace);
  if (found == streams_.end() || !state_.meta.extent.is_multi_leader()) {
    return;
  }
  ChangeStreamState& stream = found->second;
  // The start of the log is always a valid cursor, so it must not be taken from a lost history.
  horizon -= state_.lineage.excludes(horizon) ? 1 : 0;
  // One millisecond back, because this entry may still add rows at the log time.
  const codec::Timestamp until =
      std::min(horizon, MvccState::timestamp_of(state_.meta.applied.log_time) -
                            ((stream.setting_ms + 1) * codec::kTimestampsPerMs));
  if (stream.oldest_change != 0 && stream.oldest_change <= until) {
    stream.trim(until, 0);
    if (const base::Status dropped = drop_trimmed_rows(keyspace, stream); !dropped.has_value()) {
      fail(dropped.error());
    }
  }
}

// Unwritten rows have the shard's own anchor, and a merge writes everything out first. Every
// replica therefore finds all anchors that have rows, whatever its engine has received.
base::Status ChangeLog::drop_trimmed_rows(model::KeyspaceId keyspace,
                                          const ChangeStreamState& stream) {
  is_dirty_ = true;
  const model::ShardBounds& bounds = bounds_of(state_);
  OSTRAKA_ASSIGN(const std::vector<std::string> anchors,
                 find_anchors(state_.engine, keyspace, bounds.lower, bounds.upper));
  for (const std::string& anchor : anchors) {
    remove_rows(state_, change_rows_until(keyspace, anchor, stream.complete_after));
  }
  return {};
}

void ChangeLog::limit_old_value(codec::Change& change) {
  const std::size_t bytes = change.old_value.has_value() ? change.old_value->size() : 0;
  if (bytes <= kShortValueBytes) {
    return;
  }
  if (bytes > codec::kChangeOldValueBytesMax || old_value_bytes_ >= kEntryOldValueBytesMax) {
    change.old_value.reset();
    change.is_old_value_omitted = true;
  } else {
    old_value_bytes_ += bytes;
  }
}

void ChangeLog::append(model::KeyspaceId keyspace, const codec::Change& change, bool repeats_key) {
  if (state_.meta.extent.is_multi_leader()) {
    if (is_capturing_) {
      codec::Change captured = change;
      captured.old_value.reset();
      captured.is_old_value_omitted = change.had_value();
      codec::append_change(captured_, captured, repeats_key && !captured_.empty());
    }
    if (setting_of(keyspace) == 0) {
      return;  // other sites read only the cells
    }
  }
  if (row_bytes_ > kEntryChangeBytesMax) [[unlikely]] {
    return;  // end_entry() interrupts the streams
  }
  OpenRow& row = open_rows_[keyspace];
  extend_row(keyspace, row);
  codec::append_change(row.value, change, repeats_key && row.count > 1);
  if (row.value.size() >= codec::kChangeRowBytes) {
    close_row(keyspace, row);
  }
}

void ChangeLog::append_cell(model::KeyspaceId keyspace, base::ByteView cell) {
  if (row_bytes_ > kEntryChangeBytesMax) [[unlikely]] {
    return;  // as in append(); the other sites then copy the keyspace
  }
  extend_row(keyspace, open_cells_);
  open_cells_.value.append(cell);
  if (open_cells_.value.size() >= codec::kChangeRowBytes) {
    close_row(keyspace, open_cells_);
  }
}

void ChangeLog::begin_capture() {
  if (captured_.capacity() > 2 * codec::kChangeRowBytes) {
    std::string().swap(captured_);
  }
  captured_.clear();
  is_capturing_ = true;
}

base::ByteView ChangeLog::end_capture() {
  is_capturing_ = false;
  return captured_;
}

// Prepares the row for one more item, and counts it.
void ChangeLog::extend_row(model::KeyspaceId keyspace, OpenRow& row) {
  if (row.timestamp != timestamp_) {
    close_row(keyspace, row);
    row.timestamp = timestamp_;
  }
  if (row.count == 0) {
    row.value.assign(kRowHeaderBytes, '\0');
    // The row stays open until the entry ends. A standby fence later in this entry must already
    // report the change, or a switchover would not wait for it.
    if (ChangeStreamState& stream = streams_.at(keyspace); timestamp_ > stream.complete_after) {
      stream.latest_change = std::max(stream.latest_change, timestamp_);
    }
  }
  ++row.count;
}

void ChangeLog::close_row(model::KeyspaceId keyspace, OpenRow& row) {
  const std::uint32_t count = std::exchange(row.count, 0);
  if (count == 0) {
    return;
  }
  const auto found = streams_.find(keyspace);
  OSTRAKA_ASSERT(found != streams_.end(), "only a keyspace with a stream records changes");
  ChangeStreamState& stream = found->second;
  // A large buffer is handed over; the usual small one is copied and reused.
  std::string value =
      row.value.size() > 2 * codec::kChangeRowBytes ? std::exchange(row.value, {}) : row.value;
  if (row.timestamp <= stream.complete_after) {
    return;  // no reader may ask for it
  }
  std::string header;
  base::Writer out(header);
  out.u8(row.has_cells ? kCellRowFormat : kRowFormat);
  out.u32(count);
  value.replace(0, kRowHeaderBytes, header);
  const model::ShardBounds& bounds = bounds_of(state_);
  std::string key = change_row_key(keyspace, {.timestamp = row.timestamp,
                                              .epoch = bounds.epoch.value(),
                                              .anchor = bounds.lower,
                                              .sequence = ++stream.rows_written});
  stream.note_row(row.timestamp);
  state_.lineage.include(row.timestamp);
  is_dirty_ = true;
  row_bytes_ += key.size() + value.size();
  state_.buffer.batch->put(kChangeFamily, key, value);
  unwritten_.push_back({.index = state_.meta.applied.index.next(),
                        .key = std::move(key),
                        .value = std::move(value)});
}

base::Status ChangeLog::end_entry() {
  for (auto& [keyspace, row] : open_rows_) {
    close_row(keyspace, row);
  }
  if (open_cells_.count > 0) {
    close_row(bounds_of(state_).keyspace, open_cells_);
  }
  if (std::exchange(row_bytes_, 0) > kEntryChangeBytesMax) {
    interrupt_all();
  }
  old_value_bytes_ = 0;
  drop_written_rows();
  return failure_.has_value() ? std::unexpected(*failure_) : base::Status();
}

std::int64_t ChangeLog::due_ms() const {
  std::int64_t due = std::numeric_limits<std::int64_t>::max();
  for (const auto& [keyspace, stream] : streams_) {
    due = std::min(due, stream.is_recovered ? 0 : trim_due_ms(state_, keyspace, stream));
  }
  return state_.meta.extent.frozen() ? std::numeric_limits<std::int64_t>::max() : due;
}

void ChangeLog::drop_written_rows() {
  while (!unwritten_.empty() && unwritten_.front().index <= state_.buffer.stored_index) {
    unwritten_.pop_front();
  }
}

base::Status ChangeLog::load() {
  streams_.clear();
  is_dirty_ = false;
  open_rows_.clear();
  open_cells_.count = 0;
  is_capturing_ = false;
  unwritten_.clear();
  row_bytes_ = 0;
  old_value_bytes_ = 0;
  failure_.reset();
  OSTRAKA_ASSIGN(streams_, load_change_streams(state_.engine, state_.shard));
  return {};
}

void ChangeLog::emit() {
  if (std::exchange(is_dirty_, false)) {
    put_change_streams(*state_.buffer.batch, state_.shard, streams_);
  }
}

base::Status ChangeLog::absorb(model::ShardId right) {
  OSTRAKA_ASSIGN(const ChangeStreamStates others, load_change_streams(state_.engine, right));
  const bool had_both = has_streams() && !others.empty();
  for (const auto& [keyspace, other] : others) {
    streams_[keyspace].absorb(other);
    is_dirty_ = true;
  }
  if (!had_both) {
    interrupt_all();
  }
  return {};
}

}  // namespace ostraka::kv
