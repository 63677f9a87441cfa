// One consumer's cursor in the change stream of a keyspace. Streams::open() creates it.
//
// A reader yields every change after its start exactly once, in the order of their IDs. It keeps no
// state that another reader needs: a reader that starts after an ID, on any node, continues exactly
// there. It waits for unavailable shards without a deadline, so the caller decides when to give up.
//
//   for (;;) {
//     take(batch, limits);      // never waits
//     ... use the batch ...
//     if it was not full: wait(continuation), and return to the reactor
//   }
//
// To follow a copy that was read at the MVCC timestamp T, start after ChangeId::end_of(T). To read
// the changes between two timestamps, also set Limits::last. When position() ends a timestamp, the
// changes so far form a state without partial transactions; it also advances while nothing changes.
//
// Threads: one reactor. The Shards must outlive it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "codec/changes/change.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/changes/change_id.h"
#include "routing/changes/stream_status.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::changes {

class RowMerge;  // internal/row_merge.h
class Tracker;   // internal/tracker.h
struct Barrier;

struct Start {
  enum class Kind : std::uint8_t {
    after,   // after `id`, which need not be the ID of a change
    oldest,  // at the oldest retained change
    now,     // after the changes that are acknowledged by now; see Reader::catch_up()
    resume,  // after `id`, which this history must have issued (lineage_check.h)
  };
  Kind kind = Kind::oldest;
  ChangeId id = {};

  [[nodiscard]] static Start after(ChangeId id) { return {.kind = Kind::after, .id = id}; }
  [[nodiscard]] static Start oldest() { return {.kind = Kind::oldest}; }
  [[nodiscard]] static Start now() { return {.kind = Kind::now}; }
};

struct Event {
  ChangeId id;
  codec::Change change;      // its views point into the batch
  std::uint32_t id_tag = 0;  // set by those who show the ID to a client

  [[nodiscard]] codec::StreamId stream_id() const { return to_stream_id(id, id_tag); }
};

struct Batch {
  std::vector<Event> events;
  std::size_t bytes = 0;  // of the keys and values in `events`
  std::vector<std::shared_ptr<const std::string>> rows;
};

// They apply to the whole batch, including what it held before.
struct Limits {
  std::size_t changes = 1'000;
  std::size_t bytes = std::size_t{1} << 20;  // the batch ends with the change that reaches this
  ChangeId last = kChangeIdMax;              // inclusive
};

// Why take() has returned.
enum class Progress : std::uint8_t {
  full,       // the batch has reached Limits::changes or Limits::bytes
  at_last,    // no further change is at or before Limits::last
  caught_up,  // the reader is at the frontier
  loading,    // it is waiting for shards
};

class Reader {
 public:
  // `budget_bytes` limits the rows that are read ahead.
  Reader(std::shared_ptr<Tracker> tracker, Start start, std::size_t budget_bytes);
  ~Reader();
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  // Appends the changes that have arrived, and requests more. Errors, after which the reader is
  // useless but the batch is valid: cursor_too_old; history_diverged; not_found (the stream or the
  // keyspace was removed); malformed, format_unknown; too_large (10^9 changes have one timestamp).
  [[nodiscard]] base::Result<Progress> take(Batch& batch, const Limits& limits);
  // Calls `on_progress` once, in a later turn, when take() may get further. It replaces an earlier
  // closure, and may destroy the reader.
  void wait(port::Closure on_progress) { on_progress_ = std::move(on_progress); }
  // take() reports caught_up only after the changes that are acknowledged by now. It can miss a
  // write to a shard that was closed ahead, and a transaction that spans keyspaces.
  void catch_up();

  // Every change up to this ID has been taken. Nothing until the start is known.
  [[nodiscard]] std::optional<ChangeId> position() const { return position_; }
  // Whether the reader would yield the same changes as a new reader with this start.
  [[nodiscard]] bool continues_at(model::KeyspaceId keyspace, Start start) const;
  // The earliest ID after which a reader can start. Requires that take() has reported anything but
  // `loading`.
  [[nodiscard]] ChangeId oldest_cursor() const;
  [[nodiscard]] std::optional<Holdup> holdup() const;
  [[nodiscard]] std::size_t held_bytes() const;

  // Forgets wait() and catch_up(), for another consumer.
  void reset_requests();

 private:
  [[nodiscard]] bool find_start();
  // Both return nothing if take() can go on.
  [[nodiscard]] base::Result<std::optional<Progress>> next_row(const Limits& limits);
  [[nodiscard]] base::Result<std::optional<Progress>> next_change(Batch& batch,
                                                                  const Limits& limits);
  [[nodiscard]] base::Result<std::optional<Progress>> on_error(const base::Error& error);
  void wake();

  const std::shared_ptr<Tracker> tracker_;
  const Start start_;
  const std::size_t budget_bytes_;
  const std::shared_ptr<std::function<void()>> listener_;
  port::Closure on_progress_;
  std::shared_ptr<const Barrier> barrier_;
  std::optional<ChangeId> position_;
  ChangeId last_taken_;  // or the start; no change lies between it and position_
  bool has_taken_ = false;
  bool has_failed_ = false;

  std::unique_ptr<RowMerge> merge_;  // null at the frontier
  // The row that is being taken.
  std::shared_ptr<const std::string> row_;
  codec::ChangeReader row_changes_{{}};
  std::uint32_t row_left_ = 0;
  ChangeId numbered_;  // the row's timestamp, and how many of its changes have been passed

  std::optional<base::Status> lineage_verdict_;  // of a resumed start, once it is checked
  port::TaskGroup tasks_;
};

}  // namespace ostraka::changes
