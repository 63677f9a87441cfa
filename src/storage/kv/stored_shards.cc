// The functions of state_machine.h that read or change a shard in the engine without loading it.
#include "storage/kv/change_log_range.h"
#include "storage/kv/mvcc/version_key.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/kv/state_machine.h"

#include <string>
#include <vector>

namespace ostraka::kv {

base::Result<std::vector<model::ShardId>> shards_in(port::Engine& engine) {
  std::vector<model::ShardId> shards;
  const auto it = engine.iterate({.family = port::Family::meta, .lower = {}, .upper = {}});
  it->seek_first();
  while (it->valid()) {
    if (it->key().size() < kShardBytes) {
      return base::fail(base::ErrorCode::corruption, "meta key");
    }
    const model::ShardId shard(versioned::get_u64_be(it->key().data()));
    if (it->key() == meta_key(shard, MetaKind::applied)) {
      shards.push_back(shard);
    }
    const std::string end = shard_end(shard);
    if (end.empty()) {
      break;
    }
    it->seek(end);
  }
  OSTRAKA_TRY(it->status());
  return shards;
}

void put_replica_tombstone(port::WriteBatch& batch, model::ShardId shard) {
  for (const port::FamilyRange& range : snapshot_ranges({.shard = shard})) {
    batch.remove_range(range.family, range.lower, range.upper);
  }
  std::string mark;
  base::Writer(mark).u8(kMetaFormatVersion);
  batch.put(port::Family::meta, meta_key(shard, MetaKind::replica_tombstone), mark);
}

base::Result<bool> has_replica_tombstone(port::Engine& engine, model::ShardId shard) {
  std::string mark;
  return engine.get(port::Family::meta, meta_key(shard, MetaKind::replica_tombstone), mark);
}

base::Result<bool> had_replica(port::Engine& engine, model::ShardId shard) {
  std::string mark;
  return engine.get(port::Family::meta, meta_key(shard, MetaKind::had_replica), mark);
}

void remove_replica_tombstone(port::WriteBatch& batch, model::ShardId shard) {
  batch.remove(port::Family::meta, meta_key(shard, MetaKind::replica_tombstone));
}

std::vector<port::FamilyRange> log_only_ranges(model::ShardId shard) {
  std::vector<port::FamilyRange> ranges;
  for (const MetaKind kind : {MetaKind::applied, MetaKind::configuration}) {
    const std::string key = meta_key(shard, kind);
    ranges.push_back({.family = port::Family::meta, .lower = key, .upper = key + '\0'});
  }
  return ranges;
}

std::vector<port::FamilyRange> ranges_of(model::ShardId shard, const model::ShardBounds& bounds) {
  return snapshot_ranges({.shard = shard,
                          .keys = {stored_interval(bounds)},
                          .elements = {element_interval(bounds)},
                          .old_versions = {old_version_interval(OldVersionKind::record, bounds),
                                           old_version_interval(OldVersionKind::element, bounds)},
                          .change_rows = change_log_range(bounds)});
}

}  // namespace ostraka::kv
