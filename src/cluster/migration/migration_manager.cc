#include "cluster/migration/migration_manager.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::cluster {
namespace {

// The pause after a failed run. It doubles after each further run that copies nothing.
constexpr base::Duration kRunPause = base::Duration::milliseconds(25);
constexpr unsigned kRunPauseDoublingsMax = 6;

}  // namespace

void MigrationManager::tick(bool leads) {
  const router::ShardMap& map = parts_.router.map();
  // A run that has dropped its keyspace has nothing more to do.
  std::erase_if(moves_, [&](const auto& each) {
    const model::KeyspaceRecord* const record = map.keyspace(each.first);
    return !leads || record == nullptr || record->progress.empty();
  });
  const base::Instant now = parts_.executor.now();
  for (std::uint32_t number = 0; leads && number < router::kDefaultDatabases; ++number) {
    const model::KeyspaceRecord* const record = map.database(number);
    if (record == nullptr || record->progress.empty()) {
      continue;
    }
    Move& move = moves_.try_emplace(record->id, parts_.executor).first->second;
    if (move.run.empty() && now >= move.next_at) {
      move.run.spawn(run_migration(parts_, *record), [this, &move](bool has_copied) {
        move.failures = has_copied ? 0 : std::min(move.failures + 1, kRunPauseDoublingsMax);
        move.next_at = parts_.executor.now() + kRunPause * (std::int64_t{1} << move.failures);
      });
    }
  }
}

base::Status check_fences(const model::Directory& directory, model::ShardId shard, bool merges) {
  const auto record = std::ranges::find(directory.shards, shard, &model::ShardRecord::id);
  const bool is_refused =
      record != directory.shards.end() &&
      std::ranges::any_of(directory.keyspaces, [&](const model::KeyspaceRecord& keyspace) {
        return keyspace.id == record->bounds.keyspace &&
               (merges ? keyspace.phase != model::MigrationPhase::serving
                       : targets_meta_shard(keyspace.phase));
      });
  return is_refused ? base::fail(base::ErrorCode::busy, "its database is being moved")
                    : base::Status();
}

void exclude_migrating(placement::ClusterInfo& cluster_info) {
  for (model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    if (keyspace.phase == model::MigrationPhase::serving) {
      continue;
    }
    for (placement::ShardInfo& shard : cluster_info.shards) {
      shard.recently_busy =
          shard.recently_busy || shard.keyspace == keyspace.id;  // prevents a merge
    }
    if (targets_meta_shard(keyspace.phase)) {
      keyspace.split_bytes = 0;
      keyspace.split_ops = 0;
    }
  }
}

}  // namespace ostraka::cluster
