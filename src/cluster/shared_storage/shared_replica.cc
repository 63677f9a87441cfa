#include "cluster/shared_storage/shared_replica.h"

#include "cluster/shared_storage/store_definition.h"
#include "model/shard_id_ranges.h"

namespace ostraka::cluster {

std::optional<SharedReplica> find_shared_replica(const SharedStorageParts& parts,
                                                 model::ShardId shard) {
  replica::Replica* const replica =
      model::has_shared_storage(shard) ? parts.store.find(shard) : nullptr;
  if (replica == nullptr || !replica->state_machine().bounds().has_value()) {
    return std::nullopt;
  }
  const kv::StateMachine& state = replica->state_machine();
  const model::KeyspaceRecord* const keyspace =
      parts.router.map().keyspace(state.bounds()->keyspace);
  const model::ObjectStoreRecord* const store =
      keyspace == nullptr ? nullptr : store_of(parts.router.map().directory(), *keyspace);
  if (store == nullptr) {
    return std::nullopt;
  }
  return SharedReplica{shard, *replica, *state.shared_storage(), *keyspace, *store};
}

}  // namespace ostraka::cluster
