// Applies a sequence of changes (codec/changes/change.h) to the keys of one Redis keyspace.
//
// The caller sets the log time to zero. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/changes/change.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "storage/kv/standby/collection_edit.h"
#include "storage/kv/state/live_keys.h"

#include <span>

namespace ostraka::kv {

class KeyChangesApplier {
 public:
  KeyChangesApplier(LiveKeys& keys, model::KeyspaceId keyspace, model::LogIndex index)
      : state_(keys.state()), keys_(keys), keyspace_(keyspace), index_(index) {}

  // A `put` or `remove` never fails. Errors: mismatch() and too_large, after which the earlier
  // changes have taken effect; io_error, corruption.
  [[nodiscard]] base::Status apply(std::span<const codec::Change> changes);

 private:
  [[nodiscard]] base::Status apply_to_collection(std::span<const codec::Change> changes);
  [[nodiscard]] base::Status apply_to_key(const codec::Change& change);
  [[nodiscard]] base::Status apply_to_keyspace(const codec::Change& change);
  void put(const codec::Change& change, Slot& slot);
  void remove(const codec::Change& change, Slot& slot);
  [[nodiscard]] base::Status patch(const codec::Change& change, Slot& slot);
  [[nodiscard]] base::Status rename(const codec::Change& change);
  // Reports the keys written so far to the KeyWatcher.
  void notify(const codec::Operation& operation);

  ShardState& state_;
  LiveKeys& keys_;
  const model::KeyspaceId keyspace_;
  const model::LogIndex index_;
};

}  // namespace ostraka::kv
