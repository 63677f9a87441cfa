// A shard's lineage: the spans of its clock under each leader (codec/changes/shard_lineage.h).
//
// Invariant: every value of the clock and every timestamp of a change lies in a timeline, or is
// forgotten. If the shard restarts from an old copy, the timestamps of the lost history lie in
// none.
//
// It is replicated state, and is empty before cluster version 6. Design: docs/design/0055; format:
// docs/formats/changes.md. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "model/lineage.h"

#include <string>

namespace ostraka::kv {

class ShardState;

class ShardLineage {
 public:
  explicit ShardLineage(ShardState& state) : state_(state) {}

  [[nodiscard]] bool empty() const { return stored_.ends.empty(); }
  // Its last timeline ends at the clock.
  [[nodiscard]] model::Lineage current() const;
  [[nodiscard]] bool excludes(codec::Timestamp timestamp) const;

  // Call before the clock advances to the log time of a leader's first entry.
  void branch(base::WallTime log_time);
  // A transaction may commit at a timestamp that this shard's clock has skipped.
  void include(codec::Timestamp timestamp);
  // The shard continues the history of other shards, whose timelines it does not know.
  void forget_until(codec::Timestamp timestamp);
  // Adds the timelines of a frozen neighbour. Requires the merged clock. Errors: as load().
  [[nodiscard]] base::Status absorb(model::ShardId right);

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load();
  // Empty if there is nothing to store.
  [[nodiscard]] std::string encode() const;
  // Stores the lineage for this shard, or for a shard that inherits its keys.
  void put(model::ShardId shard) const;

 private:
  void trim_and_put();

  ShardState& state_;
  // Sorted by ID. The end of the last timeline is not kept up to date, so that entries which
  // continue it write nothing.
  model::Lineage stored_;
};

}  // namespace ostraka::kv
