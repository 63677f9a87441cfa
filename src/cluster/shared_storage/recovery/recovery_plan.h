// Derives the records of recovered keyspaces and shards from the checkpoints in a store.
//
// Errors name the remedy. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/recovery/store_survey.h"
#include "model/directory.h"

#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct RecoveredRange {
  std::vector<model::ShardRecord> shards = {};  // without members
  base::WallTime lost_after = {};  // of the oldest checkpoint; 0: any key may be missing
};
// One shard for each piece of the cover of `lost`, with IDs from `directory`. Errors: not_found.
[[nodiscard]] base::Result<RecoveredRange> recover_range(model::Directory& directory,
                                                         const model::KeyspaceRecord& keyspace,
                                                         const KeyspaceCheckpoints& stored,
                                                         const model::ShardBounds& lost);

struct AttachedKeyspace {
  model::KeyspaceRecord record = {};  // database 0: it needs a number
  RecoveredRange range = {};
};
struct AttachPlan {
  std::string store = {};
  std::vector<AttachedKeyspace> keyspaces = {};
  std::vector<std::string> skipped = {};  // "NAME: reason"
};
struct AttachOptions {
  std::string store = {};  // empty: the name that the old cluster used
  std::set<std::string> skipped_keyspaces = {};
};
// Advances the next IDs of `directory`. Errors: not_found, already_exists.
[[nodiscard]] base::Result<AttachPlan> plan_attach(model::Directory& directory,
                                                   const StoreSurvey& survey,
                                                   const AttachOptions& options);

}  // namespace ostraka::cluster
