#include "cluster/migration/migration_manager.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::cluster {
namespace {

// The pause after a failed run. It doubles after each further run that copies nothing.
constexpr base::Duration kRunPause = base::Duration::milliseconds(25);
constexpr unsigned kRunPauseDoublingsMax = 6;
// A former source may be kept for weeks, and each attempt to release it wakes its shards.
constexpr unsigned kReleasePauseDoublingsMax = 11;

// A source's shards record dirty marks, also after they have closed.
bool may_split(const model::KeyspaceRecord& keyspace) {
  return keyspace.phase < model::MigrationPhase::emptying;
}

}  // namespace

bool awaits_release(const model::KeyspaceRecord& keyspace) {
  return keyspace.phase == model::MigrationPhase::retired ||
         keyspace.phase == model::MigrationPhase::vacated;
}

void MigrationManager::tick(bool leads) {
  const router::ShardMap& map = parts_.router.map();
  const auto has_work = [](const model::KeyspaceRecord& record) {
    return !record.progress.empty() || awaits_release(record);
  };
  // A run that has dropped its keyspace has nothing more to do.
  std::erase_if(moves_, [&](const auto& each) {
    const model::KeyspaceRecord* const record = map.keyspace(each.first);
    return !leads || record == nullptr || !has_work(*record);
  });
  const base::Instant now = parts_.executor.now();
  for (const model::KeyspaceRecord& record : map.directory().keyspaces) {
    if (!leads || !has_work(record)) {
      continue;
    }
    Move& move = moves_.try_emplace(record.id, parts_.executor).first->second;
    if (!move.run.empty() || now < move.next_at) {
      continue;
    }
    const bool releases = awaits_release(record);
    const unsigned doublings_max = releases ? kReleasePauseDoublingsMax : kRunPauseDoublingsMax;
    move.run.spawn(releases ? release_source(parts_, record) : run_migration(parts_, record),
                   [this, &move, doublings_max](bool has_advanced) {
                     move.failures = has_advanced ? 0 : std::min(move.failures + 1, doublings_max);
                     move.next_at =
                         parts_.executor.now() + kRunPause * (std::int64_t{1} << move.failures);
                   });
  }
}

base::Status check_fences(const model::Directory& directory, model::ShardId shard, bool merges) {
  const auto record = std::ranges::find(directory.shards, shard, &model::ShardRecord::id);
  const bool is_refused =
      record != directory.shards.end() &&
      std::ranges::any_of(directory.keyspaces, [&](const model::KeyspaceRecord& keyspace) {
        return keyspace.id == record->bounds.keyspace &&
               (merges ? keyspace.phase != model::MigrationPhase::serving : !may_split(keyspace));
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
    if (!may_split(keyspace)) {
      keyspace.split_bytes = 0;
      keyspace.split_ops = 0;
    }
  }
}

}  // namespace ostraka::cluster
