// Brings the replicas that `ostraka recover` salvaged on this node back into service.
//
// A replica is adopted when no member of the cluster holds any of its keys. The directory then gets
// a recovery record for it, and ShardRecovery continues it as a new shard. Replicas are matched by
// key range, not by identifier, because a replica and the directory may have stopped on different
// sides of a split or merge.
//
// A replica whose log waits for the object store reserves its keys until it can be adopted.
// Otherwise an older replica that is contributed later would replace it, and its writes would be
// lost. Design: docs/design/0029. Threads: one reactor.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "model/membership.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <vector>

namespace ostraka::cluster {

struct SalvagedReplica {
  model::ShardId shard;
  model::ShardBounds bounds;
  bool is_complete = true;  // its log is applied, so its bounds are final
};

// Updates `directory` and returns the same update as a change, which is empty if nothing can be
// adopted or reserved. The shards of each keyspace still cover it without gaps or overlaps.
// `members` must include every current member that the directory names.
[[nodiscard]] DirectoryChange adopt_replicas(model::Directory& directory,
                                             const std::vector<SalvagedReplica>& replicas,
                                             const model::ReplicaNode& self,
                                             const std::vector<model::Member>& members);

class ReplicaAdoption {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    DirectoryAccess& directory;
    Log& log;
    model::ReplicaNode self;
  };

  explicit ReplicaAdoption(const Parts& parts) : parts_(parts) {}

  // `now`: a linearizable read. A change that fails is tried again by the next call.
  void follow(const ReadDirectory& now);

 private:
  Parts parts_;
  port::TaskGroup writing_{parts_.executor};
};

}  // namespace ostraka::cluster
