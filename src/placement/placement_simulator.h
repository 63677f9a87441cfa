// A cluster on paper that carries out steps in time: what the planner is tried on, by tests and by
// `ostraka sim --placement`.
//
// A leader refuses what was judged by another configuration, as in a real cluster, and does all
// else that it can: whether that was wise is what harm() tells. Elections take no time.
//
// Threads: none. A value; time goes on in advance() only.
#pragma once

#include "model/ids.h"
#include "placement/cluster_info.h"
#include "placement/placement.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::placement {

struct PlacementSimulatorCounts {
  std::uint64_t replica_copies = 0;  // begun
  std::uint64_t transfers = 0;
  std::uint64_t splits = 0;
  std::uint64_t merges = 0;
  std::uint64_t refused = 0;
};

class PlacementSimulator {
 public:
  // Each copy under way gets so many bytes a second.
  PlacementSimulator(ClusterInfo cluster_info, double copy_speed);

  // What the controller sees. Loads, labels and marks of nodes may be changed at any time.
  [[nodiscard]] ClusterInfo& cluster_info() { return cluster_info_; }
  [[nodiscard]] const ClusterInfo& cluster_info() const { return cluster_info_; }

  void carry_out(const std::vector<Step>& steps);
  // Copies go on. Requires seconds >= 0.
  void advance(double seconds);
  // The node dies, or is back with what it has. Shards elect other leaders where they can.
  void set_alive(model::NodeId node, bool alive);

  [[nodiscard]] const PlacementSimulatorCounts& counts() const { return counts_; }
  [[nodiscard]] std::size_t copies_under_way() const { return copying_.size(); }
  // The first thing that a step did and no step may do; empty when there was none.
  [[nodiscard]] const std::string& violation() const { return violation_; }

 private:
  struct ReplicaTransfer {
    model::ShardId shard;
    model::NodeId node;
    double bytes = 0;  // still to come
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
  std::vector<std::size_t> node_at_;   // by number
  std::vector<std::size_t> shard_at_;  // by number; the number of shards for none
  std::vector<ReplicaTransfer> copying_;
  PlacementSimulatorCounts counts_;
  std::string violation_;
};

}  // namespace ostraka::placement
