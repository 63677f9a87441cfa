// Finds the shards that have permanently lost their quorum, from the replicas on reachable nodes.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "model/directory.h"
#include "replication/replica_store/store.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

// One node's replica of a shard that has no leader. Sent between nodes as JSON.
struct SurvivingReplica {
  model::NodeId node;
  store::ReplicaProgress state;
  bool is_led = false;  // that node knows a live leader
  bool is_log_only = false;
  bool leads_without_data = false;
  // A quorum needs a majority of each non-empty list.
  std::vector<model::NodeId> voters;
  std::vector<model::NodeId> outgoing;
};

struct LostShard {
  model::ShardRecord shard;
  std::vector<SurvivingReplica> replicas;  // the most advanced first
  std::vector<model::NodeId> missing;
  std::vector<SurvivingReplica> logs = {};  // the log-only survivors, which are not in `replicas`
};

// Parses a RecoveryResponder reply (agent/recovery/recovery_responder.h). Skips malformed entries.
[[nodiscard]] std::vector<std::pair<model::ShardId, SurvivingReplica>> read_replicas(
    model::NodeId node, const std::string& text);

// None if the shard has a leader or can elect one without recovery.
[[nodiscard]] std::optional<LostShard> find_loss(const model::ShardRecord& shard,
                                                 std::vector<SurvivingReplica> replicas);

// The shard has shared storage, and no survivor has its data.
[[nodiscard]] bool needs_store(const LostShard& lost);

// The loss as JSON for the operator. `silence`: how long each node has been silent.
[[nodiscard]] nlohmann::ordered_json view_of(
    const LostShard& lost, const model::Directory& directory,
    const std::map<model::NodeId, base::Duration>& silence,
    const std::function<std::string(model::NodeId)>& name_of);

}  // namespace ostraka::cluster
