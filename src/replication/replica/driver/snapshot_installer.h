// A replica's side of snapshot transfers. An installation has two phases: the host replaces the
// state while apply is paused, and then the log is reset to start after the snapshot. The driver
// steps no event during the reset, so nothing is appended to a log that is being replaced.
//
// Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "protocol/core/effects.h"
#include "protocol/core/protocol.h"
#include "replication/replica/driver/apply_loop.h"
#include "replication/replica/listener.h"
#include "replication/replica/log/log_cache.h"
#include "replication/replica/log/log_writer.h"
#include "storage/kv/state_machine.h"

namespace ostraka::replica {

class SnapshotInstaller {
 public:
  struct Environment {
    model::ShardId shard;
    Host& host;
    const protocol::Protocol& protocol;
    const kv::StateMachine& state_machine;
    LogCache& cache;
    LogWriter& log_writer;
    ApplyLoop& apply_loop;
  };
  explicit SnapshotInstaller(const Environment& environment) : env_(environment) {}

  // Passes the protocol's requests to send, install or discard a snapshot to the host.
  void execute(const protocol::Effects& effects);
  // The host has replaced the state. Begins the reset of the log.
  void on_state_replaced(const protocol::SnapshotMeta& meta);
  // The reset is durable. Ends the installation and returns its snapshot.
  [[nodiscard]] protocol::SnapshotMeta finish();

  // True in both phases.
  [[nodiscard]] bool is_installing() const { return is_installing_; }
  [[nodiscard]] bool is_resetting_log() const { return is_resetting_log_; }

 private:
  Environment env_;
  protocol::SnapshotMeta snapshot_;  // during the reset
  bool is_installing_ = false;
  bool is_resetting_log_ = false;
};

}  // namespace ostraka::replica
