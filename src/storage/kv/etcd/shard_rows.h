// The etcd store's rows as string keys of a shard.
//
// The rows take the same path as other keys, so the write buffer, the record cache, old versions,
// the change log and waiters all cover them. Only a read puts a row of the history into the record
// cache. The rows raise no keyspace notifications and no invalidations while this object exists.
// Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "storage/etcd/rows.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

class ShardRows final : public etcd::Rows {
 public:
  // The shard must have bounds. Written rows get the version `index`.
  explicit ShardRows(LiveKeys& keys, model::LogIndex index = {});
  ~ShardRows() override;

  base::Result<bool> get(base::ByteView key, std::string& value) override;
  base::Status scan(base::ByteView lower, base::ByteView upper, etcd::Direction direction,
                    Visit visit) override;
  void put(base::ByteView key, base::ByteView value) override;
  void remove(base::ByteView key) override;

 private:
  LiveKeys& keys_;
  const model::KeyspaceId keyspace_;
  const model::LogIndex index_;
  const bool noted_changes_;
};

}  // namespace ostraka::kv
