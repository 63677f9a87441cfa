#include "cluster/controller/failed_transfers.h"

#include <algorithm>

namespace ostraka::cluster {
namespace {

// An election or another step often makes a single transfer fail.
constexpr int kFailuresBeforePause = 3;
constexpr base::Duration kTransferPauseMin = base::Duration::seconds(4);
constexpr base::Duration kTransferPauseMax = base::Duration::seconds(300);
constexpr base::Duration kFailuresKept = base::Duration::seconds(60);  // after the pause

}  // namespace

bool FailedTransfers::note(model::ShardId shard, model::NodeId to, bool has_failed,
                           base::Instant now) {
  if (!has_failed) {
    failures_.erase({shard, to});
    return false;
  }
  Failures& failures = failures_[{shard, to}];
  if (++failures.count >= kFailuresBeforePause) {
    failures.pause = std::clamp(failures.pause * 2, kTransferPauseMin, kTransferPauseMax);
  }
  failures.next_attempt = now + failures.pause;
  return failures.count == kFailuresBeforePause;
}

void FailedTransfers::mark(placement::ClusterInfo& cluster_info, base::Instant now) {
  std::erase_if(failures_, [&](const auto& each) {
    const auto node =
        std::ranges::find(cluster_info.nodes, each.first.second, &placement::NodeInfo::id);
    return now >= each.second.next_attempt + kFailuresKept || node == cluster_info.nodes.end() ||
           !node->alive;
  });
  if (failures_.empty()) {
    return;
  }
  for (placement::ShardInfo& shard : cluster_info.shards) {
    for (placement::ReplicaInfo& replica : shard.replicas) {
      const auto found = failures_.find({shard.id, replica.node});
      replica.fit = replica.fit && (found == failures_.end() || replica.node == shard.leader ||
                                    now >= found->second.next_attempt);
    }
  }
}

}  // namespace ostraka::cluster
