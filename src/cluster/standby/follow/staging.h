// Applies a timestamp in steps, if it is too large for one transaction or flushes a sharded
// keyspace.
//
// 1. Stager stores all its changes in model::kStandbyKeyspace, in pieces. Until then the copy is
//    unchanged, and an interruption only discards the pieces.
// 2. apply_staged() hides the parts that it changes, applies and removes one piece per transaction,
//    and advances Progress::applied. It needs no primary, so a promotion can always finish it.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "codec/changes/change.h"
#include "model/ids.h"
#include "port/task/task.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::standby {

class Stager {
 public:
  explicit Stager(codec::Timestamp timestamp) : staged_{.timestamp = timestamp} {}

  // Segments of the timestamp, in the order of the pull. Errors: malformed.
  [[nodiscard]] base::Status add(const Progress& progress, const Segment& segment);
  // After the last segment.
  void end();
  [[nodiscard]] bool has_pieces() const { return !pieces_.empty(); }
  // The encoded command that stores the next finished pieces; may be empty.
  [[nodiscard]] std::string take_command();
  // It is complete once the command with the last piece has been taken.
  [[nodiscard]] const StagedTimestamp& staged() const { return staged_; }

 private:
  void add(const codec::Change& change);
  void end_piece();

  StagedTimestamp staged_;                                  // its last keyspace has the open piece
  std::deque<std::pair<std::string, std::string>> pieces_;  // finished, with their keys
  std::string piece_;
  std::size_t piece_changes_ = 0;
  bool ends_with_removal_ = false;  // of an element
  bool has_ended_ = false;
};

// The encoded command that removes the remaining pieces; may be empty.
[[nodiscard]] std::string discard_staged_command(const StagedTimestamp& staged);

// For each position of a sharded keyspace, the last flush that covers it.
class LastFlushes {
 public:
  using Ordinal = std::pair<std::uint64_t, std::size_t>;  // a piece, and a change in it

  // In ascending order.
  void add(const codec::Change& flush, Ordinal ordinal);
  // Whether a later flush deletes the key.
  [[nodiscard]] bool deletes(base::ByteView key, Ordinal ordinal) const;
  [[nodiscard]] bool covers_keyspace() const;

 private:
  model::Partition partition_ = model::Partition::range;
  // Each entry holds up to the next; nullopt: no flush covers these positions.
  std::map<std::string, std::optional<Ordinal>> from_{{"", std::nullopt}};
};

// Requires a complete Progress::staged. The changed parts stay hidden at the end. `blocker`: as for
// run_fence_round().
port::Task<base::Status> apply_staged(const FollowerDependencies* dependencies,
                                      std::int64_t retention_ms, std::string* blocker);

}  // namespace ostraka::standby
