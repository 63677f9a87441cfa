#include "replication/replica/driver/snapshot_installer.h"

#include "base/assert.h"

#include <utility>

namespace ostraka::replica {

void SnapshotInstaller::execute(const protocol::Effects& effects) {
  for (const protocol::SendSnapshot& request : effects.send_snapshot) {
    env_.host.on_send_snapshot(env_.shard, request);
  }
  if (effects.install_snapshot.has_value()) {
    // Equal when a replayed split has given its first state to a replica that began empty.
    OSTRAKA_ASSERT(effects.install_snapshot->index >= env_.state_machine.applied(),
                   "a snapshot never moves the state backwards");
    is_installing_ = true;
    env_.apply_loop.pause();
    env_.host.on_install_snapshot(env_.shard, *effects.install_snapshot);
  }
  if (effects.discard_snapshot) {
    env_.host.on_discard_snapshot(env_.shard);
  }
}

void SnapshotInstaller::on_state_replaced(const protocol::SnapshotMeta& meta) {
  OSTRAKA_ASSERT(is_installing_, "only after on_install_snapshot");
  OSTRAKA_ASSERT(env_.state_machine.applied() == meta.index, "the state was reloaded");
  is_resetting_log_ = true;
  snapshot_ = meta;
  // Mirror the log, or an entry that the snapshot replaced would be applied from the cache.
  if (env_.protocol.keeps_slots()) {
    env_.cache.drop_upto(meta.index);
  } else {
    env_.cache.clear();
  }
  env_.log_writer.reset({meta.index, meta.term}, LogWriter::Kind::snapshot_reset);
}

protocol::SnapshotMeta SnapshotInstaller::finish() {
  OSTRAKA_ASSERT(is_resetting_log_, "a reset is under way");
  is_resetting_log_ = false;
  is_installing_ = false;
  return std::exchange(snapshot_, {});
}

}  // namespace ostraka::replica
