// Which shards lost the majority of their copies for good, by what the nodes that answer have.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "model/directory.h"
#include "store/store.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

// What one node has of a shard that nobody leads. Between nodes as JSON.
struct SurvivingReplica {
  model::NodeId node;
  store::ReplicaProgress state;
  bool is_led = false;  // as that node knows
  // Whoever has to agree: a majority of each list that is not empty.
  std::vector<model::NodeId> voters;
  std::vector<model::NodeId> outgoing;
};

struct LostShard {
  model::ShardRecord shard;
  std::vector<SurvivingReplica> replicas;  // the most advanced first
  std::vector<model::NodeId> missing;
};

// As RecoveryResponder says it (copy_answers.h); what cannot be read is left out.
[[nodiscard]] std::vector<std::pair<model::ShardId, SurvivingReplica>> read_replicas(
    model::NodeId node, const std::string& text);

// Nothing when it has a leader or can get one by itself.
[[nodiscard]] std::optional<LostShard> find_loss(const model::ShardRecord& shard,
                                                 std::vector<SurvivingReplica> replicas);

// For the operator. `silence`: since when each node is.
[[nodiscard]] nlohmann::ordered_json view_of(
    const LostShard& lost, const model::Directory& directory,
    const std::map<model::NodeId, base::Duration>& silence,
    const std::function<std::string(model::NodeId)>& name_of);

}  // namespace ostraka::cluster
