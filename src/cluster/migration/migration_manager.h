// On the leader of the meta shard, runs each migration that the directory shows, and releases the
// sources of finished migrations (docs/design/0020).
//
// It keeps no state that the next leader needs.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/migration/migration_run.h"
#include "cluster/placement/placement.h"
#include "model/directory.h"
#include "port/task/task_group.h"

#include <map>
#include <utility>

namespace ostraka::cluster {

class MigrationManager {
 public:
  explicit MigrationManager(MigrationParts parts) : parts_(std::move(parts)) {}

  // Called frequently. Uses the router's map, which may be stale; a run reads the directory itself.
  void tick(bool leads);
  void stop() { moves_.clear(); }

 private:
  struct Move {
    explicit Move(port::Executor& executor) : run(executor) {}

    base::Instant next_at;
    unsigned failures = 0;  // consecutive
    port::TaskGroup run;    // empty between runs
  };

  MigrationParts parts_;
  std::map<model::KeyspaceId, Move> moves_;
};

// The source of a finished migration, which is dropped once nothing needs it.
[[nodiscard]] bool awaits_release(const model::KeyspaceRecord& keyspace);
// Whether the shard may be split or merged now. Errors: busy.
[[nodiscard]] base::Status check_fences(const model::Directory& directory, model::ShardId shard,
                                        bool merges);
// Keeps the planner from producing steps that a migration fence would reject.
void exclude_migrating(placement::ClusterInfo& cluster_info);

}  // namespace ostraka::cluster
