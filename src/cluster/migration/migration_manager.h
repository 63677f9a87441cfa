// Where the home shard is led: carries databases 0 to 15 into keyspaces of their own and back, as
// far as the directory says that they are on their way (docs/design/0020-cutting.md).
//
// It keeps nothing that its successor needs. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/migration/migration_run.h"
#include "model/directory.h"
#include "placement/placement.h"

#include <map>
#include <memory>

namespace ostraka::cluster {

class MigrationManager {
 public:
  explicit MigrationManager(const MigrationRun::Parts& parts) : parts_(parts) {}

  // Often. Goes by the map of the router, which may be old: a run reads the directory itself.
  void tick(bool leads);
  void stop() { moves_.clear(); }

 private:
  struct Move {
    std::shared_ptr<MigrationRun> run;  // null: between two of them
    base::Instant next_at = {};
    unsigned failures = 0;  // in a row
  };

  MigrationRun::Parts parts_;
  std::map<model::KeyspaceId, Move> moves_;
};

// Whether the shard may be split or merged now. Errors: busy.
[[nodiscard]] base::Status check_fences(const model::Directory& directory, model::ShardId shard,
                                        bool merges);
// No step is planned that the gates of a moving database would refuse.
void exclude_migrating(placement::ClusterInfo& cluster_info);

}  // namespace ostraka::cluster
