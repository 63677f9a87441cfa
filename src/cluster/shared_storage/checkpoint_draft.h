// Takes a shard's state from the node's engine for a checkpoint, in bounded steps.
//
// Threads: one reactor. A task must end or be cancelled before the storage engine is destroyed.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/checkpoint.h"
#include "cluster/shared_storage/shared_replica.h"
#include "port/task/task.h"

#include <memory>

namespace ostraka::cluster {

struct CheckpointDraft {
  Checkpoint checkpoint;  // the keyspace and the store are added for each upload
  base::Instant taken_at;
  std::shared_ptr<const tables::Manifest> manifest = {};  // tracked, which keeps its tables
};
using SharedDraft = std::shared_ptr<CheckpointDraft>;

// For the replica's present bounds. It has no rows yet.
[[nodiscard]] SharedDraft begin_draft(const SharedStorageParts& parts, const SharedReplica& shared);
// Adds the rows, and the log position that they store. `snapshot` outlives the task. Errors:
// too_large, and those of the engine.
port::Task<base::Status> read_draft_rows(port::Engine* engine, const port::EngineSnapshot* snapshot,
                                         SharedDraft draft);
// Whether the snapshot has no data row of the draft's shard.
port::Task<base::Result<bool>> is_all_flushed(port::Engine* engine,
                                              const port::EngineSnapshot* snapshot,
                                              SharedDraft draft);
void set_manifest(CheckpointDraft& draft, std::shared_ptr<const tables::Manifest> tracked);

}  // namespace ostraka::cluster
