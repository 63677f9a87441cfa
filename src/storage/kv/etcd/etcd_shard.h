// Runs the etcd store (storage/etcd/store.h) in a shard.
//
// The first etcd write turns an empty shard that holds a whole range-partitioned keyspace into an
// etcd shard, and records that in the shard's metadata. The header row could not serve as that
// mark, because a Redis client may create a key of the same name in another keyspace. An etcd shard
// is never split. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/shard_state.h"

#include <optional>
#include <string>

namespace ostraka::kv {

// Executes etcd_read or etcd_write. Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Status perform_etcd_operation(LiveKeys& keys, const codec::Operation& operation,
                                                  model::LogIndex index, codec::ResultWriter& out);

// Whether the shard is an etcd shard or may become one. Errors: io_error, corruption.
[[nodiscard]] base::Result<bool> may_hold_etcd_store(ShardState& state);
// Requires may_hold_etcd_store(). Does nothing in a dry run.
void mark_as_etcd_shard(ShardState& state);

// The functions below require ShardState::is_etcd. Errors: as above.

// The log time from which the store needs a tick.
[[nodiscard]] base::Result<std::optional<base::WallTime>> next_etcd_tick(ShardState& state);
// The tick for the leader to propose at log time `now`; empty if none is due.
[[nodiscard]] base::Result<std::string> due_etcd_tick(ShardState& state, base::WallTime now);
// Before an unsafe recovery: buffers the write of etcd::Store::note_recovery().
[[nodiscard]] base::Status note_etcd_recovery(ShardState& state);
// Writes etcd::Store::note_recovery() within an entry.
[[nodiscard]] base::Status raise_etcd_revision(LiveKeys& keys, model::LogIndex index);
// Runs a tick within an entry, unless the store will never need one.
[[nodiscard]] base::Status tick_etcd_store(LiveKeys& keys, model::LogIndex index);

// The mark of an etcd shard. The store's rows are keys, and belong to that part.
class EtcdPart final : public ShardPart {
 public:
  std::string_view name() const override { return "etcd"; }
  base::Status load(ShardState& state, Sessions* sessions) const override;
  void split(ShardState& state, const NewShard& child) const override;
  void recover(ShardState& state, const NewShard& successor) const override;
  // An etcd shard has no neighbour.
  base::Status merge(ShardState&, const codec::ShardMerge&, model::LogIndex) const override {
    return {};
  }
  // Stored in the family `meta`, which the metadata's part covers.
  void snapshot(const SnapshotScope&, std::vector<port::FamilyRange>&) const override {}
  base::Status hash(ShardState& state, Sessions& sessions, StateHasher& hasher) const override;
  void checksum(const ShardState& state, ChecksumPlan& plan) const override;
};

}  // namespace ostraka::kv
