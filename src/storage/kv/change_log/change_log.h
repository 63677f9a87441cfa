// A shard's change log: packs the changes that apply records into rows, and trims old rows.
//
// Invariant: for each stream, the log has every change with a timestamp after `complete_after`.
// The rows and the streams' states are replicated, and change only in the batch of a log entry, so
// all replicas hold the same rows at the same index.
//
// Failures:
// - Restart, failover, snapshot, split or merge: the rows are stored and moved like keys.
// - A change cannot be recorded in order: `complete_after` rises past it, so that a reader gets
//   cursor_too_old instead of a gap. The causes are a transaction without a timestamp, an entry
//   above kEntryChangeBytesMax, unsafe recovery, the replacement of a keyspace, and a merge with a
//   shard that has no stream.
//
// Design: docs/design/0037; format: docs/formats/changes.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/kv/change_log/stream_state.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace ostraka::codec {
struct Change;
struct ChangeRow;
enum class LogRowKind : std::uint8_t;
}  // namespace ostraka::codec

namespace ostraka::kv {

class ShardState;

// Once an entry has recorded this many bytes of old values, it omits all but the shortest.
inline constexpr std::size_t kEntryOldValueBytesMax = std::size_t{64} << 20;
// The changes of an entry stay in memory until it ends. Above this size the log drops them, because
// refusing a script's or a transaction's write during apply would break its atomicity.
inline constexpr std::size_t kEntryChangeBytesMax = std::size_t{1} << 30;

// Splits a stored row into `count` and `changes`. Errors: corruption, format_unknown.
[[nodiscard]] base::Result<codec::LogRowKind> decode_change_row(base::ByteView value,
                                                                codec::ChangeRow& row);

class ChangeLog {
 public:
  // A row that the engine may not have yet. Readers poll often, and writing out the buffer for each
  // of them would stall the reactor.
  struct UnwrittenRow {
    model::LogIndex index;
    std::string key;
    std::string value;
  };

  explicit ChangeLog(ShardState& state) : state_(state) {}

  [[nodiscard]] bool has_streams() const { return !streams_.empty(); }
  [[nodiscard]] const ChangeStreamStates& streams() const { return streams_; }
  // Null if the keyspace has no stream.
  [[nodiscard]] const ChangeStreamState* find(model::KeyspaceId keyspace) const;
  // The keyspace's own retention in ms, and the longest that it, a standby or other sites need.
  [[nodiscard]] std::int64_t setting_of(model::KeyspaceId keyspace) const;
  [[nodiscard]] std::int64_t retention_of(model::KeyspaceId keyspace) const;
  // Changes the keyspace's own retention. The stream exists while retention_of() is not 0, so call
  // this also after the fence has changed. Starting a stream advances the shard's clock.
  void set_retention(model::KeyspaceId keyspace, std::int64_t setting_ms);
  // Starts the stream of a new shard of a multi-leader keyspace. That stream never ends.
  void begin_for_sites(model::KeyspaceId keyspace);
  // Drops the rows that all other sites have, unless the keyspace's own retention keeps them.
  void trim_until(model::KeyspaceId keyspace, codec::Timestamp horizon);
  // Keys changed without being recorded, so the streams are complete only after the shard's clock.
  void interrupt_all();
  // The same for one keyspace. Also advances the clock, so that the very next write is recorded.
  void restart(model::KeyspaceId keyspace);
  // The keyspace opens as the target of a migration, whose source's log ends at `log_end`. No
  // client has written since, so the stream is complete from there.
  void continue_after(model::KeyspaceId keyspace, codec::Timestamp log_end);
  // Unsafe recovery of the meta shard.
  void note_lost_writes();

  // Call after the entry's log time is set. Trims rows. Errors: io_error, corruption.
  [[nodiscard]] base::Status begin_entry();
  // Reads what begin_entry() would read at this log time, without effect.
  void read_for_trim(base::WallTime log_time);
  // Sets the timestamp of subsequent changes.
  void write_at(codec::Timestamp timestamp) { timestamp_ = timestamp; }
  [[nodiscard]] codec::Timestamp timestamp() const { return timestamp_; }
  // Applies kEntryOldValueBytesMax. Call once for each change.
  void limit_old_value(codec::Change& change);
  // Requires that the keyspace has a stream. `repeats_key`: the previous call had the same key.
  void append(model::KeyspaceId keyspace, const codec::Change& change, bool repeats_key = false);
  // Appends one encoded codec::NamedCell for the other sites of a multi-leader keyspace.
  void append_cell(model::KeyspaceId keyspace, base::ByteView cell);
  // In a multi-leader keyspace, end_capture() returns the changes since begin_capture(), without
  // their old values. The result is valid until the next capture.
  void begin_capture();
  [[nodiscard]] base::ByteView end_capture();
  // Records an error that the write cannot return itself. end_entry() then returns it.
  void fail(const base::Error& error) { failure_ = failure_.value_or(error); }
  [[nodiscard]] base::Status end_entry();

  // The log time in ms from which begin_entry() has work to do; the maximum if there is none.
  [[nodiscard]] std::int64_t due_ms() const;
  // In the order written. They may be in the engine too.
  [[nodiscard]] const std::deque<UnwrittenRow>& unwritten_rows() const { return unwritten_; }
  void drop_written_rows();

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load();
  void emit();
  // Takes over the stream of a frozen neighbour. Requires the merged clock. Errors: as load().
  [[nodiscard]] base::Status absorb(model::ShardId right);

 private:
  struct OpenRow {
    std::string value;
    codec::Timestamp timestamp = 0;
    std::uint32_t count = 0;
    bool has_cells = false;
  };

  void interrupt(model::KeyspaceId keyspace);
  void extend_row(model::KeyspaceId keyspace, OpenRow& row);
  void close_row(model::KeyspaceId keyspace, OpenRow& row);
  [[nodiscard]] base::Status drop_trimmed_rows(model::KeyspaceId keyspace,
                                               const ChangeStreamState& stream);

  ShardState& state_;
  ChangeStreamStates streams_;
  bool is_dirty_ = false;
  std::map<model::KeyspaceId, OpenRow> open_rows_;      // all empty between entries
  OpenRow open_cells_{.value = {}, .has_cells = true};  // likewise
  std::deque<UnwrittenRow> unwritten_;
  bool is_capturing_ = false;
  std::string captured_;
  // Of the current entry:
  codec::Timestamp timestamp_ = 0;
  std::size_t row_bytes_ = 0;
  std::size_t old_value_bytes_ = 0;
  std::optional<base::Error> failure_;
};

}  // namespace ostraka::kv
