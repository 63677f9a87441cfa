// The standby fence: a shard's side of standby replication (codec/standby/steps.h).
//
// Invariant: while the fence is not open, client keyspaces change only through apply_changes,
// through a request that clears them, and through transactions that were prepared before it closed.
//
// Failures:
// - A request is repeated, or comes from a former agent: its epoch is too low, so it only reports.
// - Restart, failover, snapshot or split: the fence is replicated, and is copied to the child.
// - Merge during a round: the merged fence has the stricter mode and the lower epoch, so the round
//   repeats its request.
// - Unsafe recovery behind a fence that is not open: the shard reports lost writes and refuses
//   apply_changes, until it is cleared or opened.
//
// Design: docs/design/0038; format: docs/formats/standby.md. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_part.h"

#include <string_view>
#include <vector>

namespace ostraka::kv {

// Executes set_standby_fence. Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Status set_standby_fence(LiveKeys& keys, const codec::Operation& operation,
                                             model::LogIndex index, codec::ResultWriter& out);
// The shard may lack changes that it has acknowledged. Has no effect on an open fence.
void note_lost_standby_writes(ShardState& state);
// Whether this cluster removes the keyspace's expired data. A standby must wait for the primary's
// changes, because its clock may be ahead and the primary may still extend the expiry.
[[nodiscard]] bool removes_expired_data(const ShardState& state, model::KeyspaceId keyspace);

class StandbyFencePart final : public ShardPart {
 public:
  std::string_view name() const override { return "standby fence"; }
  base::Status load(ShardState& state, Sessions* sessions) const override;
  void split(ShardState& state, const NewShard& child) const override;
  void recover(ShardState& state, const NewShard& successor) const override;
  base::Status merge(ShardState& state, const codec::ShardMerge& right,
                     model::LogIndex index) const override;
  // Stored in the family `meta`, which the metadata's part covers.
  void snapshot(const SnapshotScope&, std::vector<port::FamilyRange>&) const override {}
  base::Status hash(ShardState& state, Sessions& sessions, StateHasher& hasher) const override;
  void checksum(const ShardState& state, ChecksumPlan& plan) const override;
};

}  // namespace ostraka::kv
