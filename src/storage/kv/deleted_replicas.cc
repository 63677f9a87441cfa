#include "storage/kv/deleted_replicas.h"

#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <string>

namespace ostraka::kv {

base::Result<std::vector<port::FamilyRange>> marks_of_deleted_replicas(
    port::Engine& engine, std::span<const model::ShardId> open) {
  std::vector<port::FamilyRange> marks;
  // The rows of open shards are skipped, because they may be many, and damaged.
  std::vector<model::ShardId> skipped(open.begin(), open.end());
  std::ranges::sort(skipped);
  std::vector<port::FamilyRange> gaps{{.family = port::Family::meta, .lower = {}, .upper = {}}};
  for (const model::ShardId shard : skipped) {
    gaps.back().upper = shard_begin(shard);
    gaps.push_back({.family = port::Family::meta, .lower = shard_end(shard), .upper = {}});
  }
  for (const port::FamilyRange& gap : gaps) {
    if (gap.lower == gap.upper && !gap.upper.empty()) {
      continue;
    }
    const auto it = engine.iterate(gap);
    for (it->seek_first(); it->valid(); it->next()) {
      const std::string key(it->key());
      if (key.size() == kShardBytes + 1 &&
          (key.back() == static_cast<char>(MetaKind::replica_tombstone) ||
           key.back() == static_cast<char>(MetaKind::had_replica))) {
        marks.push_back({.family = port::Family::meta, .lower = key, .upper = key + '\0'});
      }
    }
    OSTRAKA_TRY(it->status());
  }
  return marks;
}

}  // namespace ostraka::kv
