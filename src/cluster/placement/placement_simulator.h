// A model of a cluster that executes steps over time. Tests and `ostraka sim --placement` run the
// planner against it.
//
// As in a real cluster, a leader rejects a step planned for another configuration. It executes
// every other step that it can, and violation() reports unsafe ones. Elections take no time.
//
// Threads: none. A value type; time passes only in advance().
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/placement/placement.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::placement {

struct PlacementSimulatorCounts {
  std::uint64_t replica_copies = 0;  // copies started
  std::uint64_t transfers = 0;
  std::uint64_t splits = 0;
  std::uint64_t merges = 0;
  std::uint64_t refused = 0;
};

class PlacementSimulator {
 public:
  // `copy_speed`: bytes per second for each replica being copied.
  PlacementSimulator(ClusterInfo cluster_info, double copy_speed);

  // The controller's view. Loads, labels and node flags may be changed at any time.
  [[nodiscard]] ClusterInfo& cluster_info() { return cluster_info_; }
  [[nodiscard]] const ClusterInfo& cluster_info() const { return cluster_info_; }

  void carry_out(const std::vector<Step>& steps);
  // Advances the copies in progress. Requires seconds >= 0.
  void advance(double seconds);
  // Fails a node, or restarts it with its data. Shards with a quorum elect new leaders.
  void set_alive(model::NodeId node, bool alive);

  [[nodiscard]] const PlacementSimulatorCounts& counts() const { return counts_; }
  [[nodiscard]] std::size_t copies_under_way() const { return copying_.size(); }
  // The first safety violation by a step; empty if there was none.
  [[nodiscard]] const std::string& violation() const { return violation_; }

 private:
  struct ReplicaTransfer {
    model::ShardId shard;
    model::NodeId node;
    double bytes = 0;  // remaining
  };

  [[nodiscard]] ShardInfo* find(model::ShardId id);
  [[nodiscard]] bool is_healthy(const ReplicaInfo& replica) const;
  [[nodiscard]] std::size_t healthy_voters(const ShardInfo& shard) const;
  bool carry_out(ShardInfo& shard, const Step& step);
  bool change_voters(ShardInfo& shard, const Step& step);
  bool split(const ShardInfo& shard);
  bool merge(ShardInfo& left, const Step& step);
  void elect(ShardInfo& shard);
  void index_nodes();
  void index_shards();

  ClusterInfo cluster_info_;
  double copy_speed_;
  std::vector<std::size_t> node_at_;   // by node identifier
  std::vector<std::size_t> shard_at_;  // by shard identifier; the shard count means none
  std::vector<ReplicaTransfer> copying_;
  PlacementSimulatorCounts counts_;
  std::string violation_;
};

}  // namespace ostraka::placement
