// Checks key range ownership across all nodes (I-G1): no two shards ever own or serve the same key,
// and at the end every key has an owner.
//
// The source of truth is each shard's applied log, never the directory. A change of bounds takes
// effect when the first replica applies it. Threads: one. Memory: one record per replica.
#pragma once

#include "model/ids.h"
#include "model/shard.h"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::sim {

class ShardOwnershipChecker {
 public:
  struct ReplicaRange {
    model::NodeId node;
    model::ShardId shard;
    const model::ShardBounds* bounds = nullptr;  // as applied on this replica
    bool serves = false;  // serves local reads: has a lease and has applied all committed entries
  };

  // Looks up the current state of any replica; nullopt if it does not exist.
  using Others = std::function<std::optional<ReplicaRange>(model::ShardId, model::NodeId)>;

  // Checks a replica that has just taken a step. Returns the first violation, if any.
  [[nodiscard]] std::optional<std::string> inspect(const ReplicaRange& copy, const Others& others);
  // A forced recovery may continue the node's shards from any earlier or later bounds.
  void write_off(model::NodeId node);
  // Describes a range of `keyspace` that no shard owns; empty if there is no gap.
  [[nodiscard]] std::string gap_in(model::KeyspaceId keyspace) const;
  [[nodiscard]] const std::map<model::ShardId, model::ShardBounds>& held() const { return held_; }
  // The number of shards that have existed so far.
  [[nodiscard]] std::size_t count() const { return held_.size() + ended_.size(); }

 private:
  [[nodiscard]] std::optional<std::string> take(model::ShardId shard,
                                                const model::ShardBounds& bounds);

  // A replica of another shard that serves some of this shard's keys, if any.
  [[nodiscard]] std::optional<ReplicaRange> conflicting_replica(const ReplicaRange& copy,
                                                                const Others& others) const;

  std::map<model::ShardId, model::ShardBounds> held_;  // newest bounds on any replica
  // Each replica's bounds at its last step.
  std::map<std::pair<model::ShardId, model::NodeId>, model::ShardBounds> seen_;
  std::set<model::ShardId> written_off_;
  std::set<model::ShardId> ended_;  // shards whose whole range another shard took over
};

// "[g, n)", or "[0, 8192)" for slots.
[[nodiscard]] std::string interval_text(const model::ShardBounds& bounds);

}  // namespace ostraka::sim
