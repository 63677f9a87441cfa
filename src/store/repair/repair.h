// Drives the repair of a damaged engine: asks the leaders for snapshots until EngineReplacement has
// built a new one. The replication protocol keeps running with this node's log and hard state.
//
// From the first report of damage until the replacement, the replicas know that their data is
// damaged, and the log is not compacted (within a bound). Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/executor.h"
#include "store/internal/context.h"
#include "store/repair/engine_replacement.h"

#include <functional>
#include <memory>
#include <optional>

namespace ostraka::store {

// The leader is asked for the state from `at_least` on; what comes is staged, and the protocol has
// no use for it (SnapshotReceiver::discard). Lost questions have to be asked again.
void ask_for_snapshot(Context& context, model::ShardId shard, model::LogIndex at_least);

class Repair {
 public:
  // For people: what is damaged; nothing when all of it has been replaced.
  using OnChange = std::move_only_function<void(const std::optional<base::Error>&)>;

  Repair(Context& context, OnChange on_change);

  // Stored data was found damaged; the first word counts. May be called from within anything.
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
  bool told_ = false;  // the replicas, and people
  std::uint64_t completed_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::store
