// Applies the steps of codec/command/cache_steps.h, and refuses writes in a full cache.
//
// Invariant: a key is evicted only if the shard's own replicated setting allows it at that point of
// the log. Results depend on no replica's sizes or access data.
//
// Failures:
// - A step comes from a stale directory or is delayed: its version is lower, so it is ignored.
// - A victim was rewritten, persisted, locked or swapped after the leader chose it: it stays.
// - Restart, snapshot, split or merge: the setting is replicated, and the size is measured again.
// - Unsafe recovery: the setting may be outdated, so it is dropped.
//
// Design: docs/design/0052. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/cache_steps.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_part.h"

#include <span>
#include <string_view>
#include <vector>

namespace ostraka::kv {

// Executes cache_status, set_cache_limit, set_cache_full or evict. Errors: io_error, corruption.
[[nodiscard]] base::Status perform_cache_operation(LiveKeys& keys,
                                                   const codec::Operation& operation,
                                                   codec::ResultWriter& out);
// Whether the command would add data to a full cache, as Redis' `denyoom` commands would.
[[nodiscard]] bool adds_to_full_cache(const ShardState& state,
                                      std::span<const codec::Operation> operations);
// Whether the command writes more to one key, or makes a string longer, than the shard's whole
// share of a sharded cache. The key would be evicted at once, after all others, although the cache
// as a whole may have room. A collection's size is not replicated, so apply cannot use it. Errors:
// io_error, corruption.
[[nodiscard]] base::Result<bool> exceeds_cache_share(LiveKeys& keys,
                                                     std::span<const codec::Operation> operations);
[[nodiscard]] codec::CacheShardStatus cache_status_of(const ShardState& state,
                                                      model::KeyspaceId keyspace);

class CachesPart final : public ShardPart {
 public:
  std::string_view name() const override { return "caches"; }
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
