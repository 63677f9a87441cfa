// A local replica that has data in shared storage, with its records in the directory.
//
// Threads: one reactor. The references are valid until the reactor's next turn.
#pragma once

#include "cluster/shared_storage/parts.h"
#include "storage/kv/shared_storage.h"

#include <optional>

namespace ostraka::cluster {

struct SharedReplica {
  model::ShardId shard;
  replica::Replica& replica;
  kv::SharedStorage& storage;
  const model::KeyspaceRecord& keyspace;
  const model::ObjectStoreRecord& store;
};

[[nodiscard]] std::optional<SharedReplica> find_shared_replica(const SharedStorageParts& parts,
                                                               model::ShardId shard);

}  // namespace ostraka::cluster
