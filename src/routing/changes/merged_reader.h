// Reads the change logs of several keyspaces as one sequence of rows, ordered by timestamp.
//
// All keyspaces advance to a common frontier, so the rows up to a finished timestamp contain no
// partial transaction, even if it spans keyspaces. Within a timestamp the rows are ordered by
// keyspace. A keyspace may have any API, and needs no stream in the directory: the reader waits
// until its shards record changes. It is used like Reader, and holds as little memory.
//
// Threads: one reactor. The Shards must outlive it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/changes/change_log.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/changes/merged_row.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace ostraka::changes {

class RowMerge;  // internal/row_merge.h
class Tracker;   // internal/tracker.h

class MergedReader {
 public:
  // Yields the rows after `after`. `keyspaces` must not be empty.
  MergedReader(port::Executor& executor, Shards& shards, KeyspaceStarts keyspaces,
               MergedRowId after);
  ~MergedReader();
  MergedReader(const MergedReader&) = delete;
  MergedReader& operator=(const MergedReader&) = delete;

  // The next row; nothing if the reader is at the frontier or is waiting for shards. Errors, after
  // which the reader is useless: cursor_too_old; not_found (a keyspace was dropped); malformed.
  [[nodiscard]] base::Result<std::optional<MergedRow>> next();
  // Calls `on_progress` once, in a later turn, when next() may get further. It replaces an earlier
  // closure, and may destroy the reader.
  void wait(port::Closure on_progress) { on_progress_ = std::move(on_progress); }
  // The frontier follows the changes. This makes it reach `timestamp` even without a change.
  void advance_to(codec::Timestamp timestamp);

  // All rows up to here have been taken. It ends a timestamp as soon as that is known.
  [[nodiscard]] const MergedRowId& position() const { return position_; }
  [[nodiscard]] const KeyspaceStarts& keyspaces() const { return keyspaces_; }
  // Whether next() has taken everything up to the frontier.
  [[nodiscard]] bool is_at_frontier() const;
  // The changes that were acknowledged before this time are at or before position(). Behind the
  // frontier it is estimated from the timestamps. Nothing until the frontier has caught up once.
  [[nodiscard]] std::optional<base::Instant> complete_as_of() const;
  // No later timestamp is known to have a change or to start a shard's log.
  [[nodiscard]] codec::Timestamp latest_event() const;
  [[nodiscard]] std::optional<Holdup> holdup() const;

 private:
  [[nodiscard]] base::Result<bool> begin_merge();
  void wake();

  const KeyspaceStarts keyspaces_;
  const std::shared_ptr<Tracker> tracker_;
  const std::shared_ptr<std::function<void()>> listener_;
  port::Closure on_progress_;
  MergedRowId position_;
  std::unique_ptr<RowMerge> merge_;  // null at the frontier
};

}  // namespace ostraka::changes
