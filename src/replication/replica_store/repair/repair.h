// Drives the repair of a damaged engine: asks the leaders for snapshots until EngineReplacement has
// built a new one. The replication protocol keeps running with this node's log and hard state.
//
// From the first report of damage until the replacement, the replicas know that their data is
// damaged, and the log is not compacted (within a bound). Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/repair/engine_replacement.h"

#include <functional>
#include <memory>
#include <optional>

namespace ostraka::store {

// Asks the leader for a snapshot at index `at_least` or later. The snapshot is staged, but the
// protocol does not need it (SnapshotReceiver::discard). The caller must repeat lost requests.
void ask_for_snapshot(Context& context, model::ShardId shard, model::LogIndex at_least);

class Repair {
 public:
  // For operators: the damage, or nothing once all data has been replaced.
  using OnChange = std::move_only_function<void(const std::optional<base::Error>&)>;

  Repair(Context& context, OnChange on_change);

  // Reports damaged data; only the first report counts. May be called from any context.
  void begin(const base::Error& damage);
  void stop();
  [[nodiscard]] bool active() const { return damage_.has_value(); }
  [[nodiscard]] const std::optional<base::Error>& damage() const { return damage_; }
  [[nodiscard]] std::uint64_t completed() const { return completed_; }
  [[nodiscard]] EngineReplacement& replacement() { return replacement_; }
  [[nodiscard]] bool is_replacing() const { return replacement_.is_running(); }

 private:
  void tick();
  void end();

  Context& context_;
  OnChange on_change_;
  EngineReplacement replacement_;
  std::optional<base::Error> damage_;
  bool told_ = false;  // the replicas and the operator were notified
  std::uint64_t completed_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::store
