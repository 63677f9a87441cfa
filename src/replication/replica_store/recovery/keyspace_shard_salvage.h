// Preserves the replicas of keyspace shards on a stopped node whose log is about to be removed
// (`ostraka recover`).
//
// Each log is applied to its end, splits and merges included. Then each replica gets an empty
// configuration, which marks it as salvaged: it belongs to no group and serves nothing until the
// new cluster adopts it (docs/design/0029). An interrupted run can be repeated.
//
// No shard holds up another. If a log needs a table that cannot be read, the rest of that log is
// stored for the server to apply (deferred_logs.h). An entry that needs damaged local data is lost.
//
// Threads: one reactor. Ownership: the engine and this object outlive carry_out().
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/engine.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "replication/replica_store/recovery/salvage.h"
#include "storage/kv/state_machine.h"

#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace ostraka::store {

[[nodiscard]] bool is_salvaged(const kv::StateMachine& state);
// A state machine that writes each entry to the engine at once.
[[nodiscard]] kv::StateMachine salvage_state(model::ShardId shard, port::Engine& engine,
                                             tables::TableFetcher* tables, bool tolerates_log_gaps);

class KeyspaceShardSalvage {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  // The log time of the newest write of each replica.
  using Found = std::map<model::ShardId, base::WallTime>;

  // `keeps_slots`: of the cluster's replication engine. `tables`: for shards with shared storage.
  KeyspaceShardSalvage(port::Engine& engine, bool keeps_slots,
                       tables::TableFetcher* tables = nullptr)
      : engine_(engine), keeps_slots_(keeps_slots), tables_(tables) {}

  // Blocking; changes nothing. `external_log` is a log that belongs to no shard.
  // Errors: corruption, format_unknown, io_error.
  [[nodiscard]] base::Result<Found> examine(port::LogStore& log, model::ShardId external_log);
  // After examine(), once. Calls back on the reactor when everything is durable.
  void carry_out(OnDone on_done);
  // After carry_out().
  [[nodiscard]] const SalvageGaps& gaps() const { return gaps_; }

 private:
  struct ShardReplica {
    // Set while the shard has no state: the split that creates it is in its parent's log.
    std::optional<port::RecoveredLog> waiting_log;
    std::vector<port::LogEntry> unapplied;
    bool has_gaps = false;
  };

  [[nodiscard]] kv::StateMachine state_of(model::ShardId shard) const;
  [[nodiscard]] base::Status step_around(model::ShardId shard, const base::Error& error);
  [[nodiscard]] base::Status take_log(model::ShardId shard, const kv::AppliedState& applied,
                                      port::RecoveredLog log);
  [[nodiscard]] base::Result<bool> advance(model::ShardId shard, bool skips_blocked_merge);
  [[nodiscard]] base::Result<bool> advance_all(bool skips_blocked_merge);
  [[nodiscard]] base::Status apply_logs();
  [[nodiscard]] base::Status mark_replicas();

  port::Engine& engine_;
  bool keeps_slots_;
  tables::TableFetcher* tables_;
  std::map<model::ShardId, ShardReplica> replicas_;
  SalvageGaps gaps_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
