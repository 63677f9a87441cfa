// A ClusterInfo with aggregates: each node's load relative to its fair share, the nodes that share
// a label value, and each keyspace's policy.
//
// The aggregates are updated for each planned step, so the next step costs a pass over the nodes
// instead of all shards. Steps in progress count as completed.
//
// Threads: none. Ownership: points into the ClusterInfo, which outlives it.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/placement/placement.h"
#include "model/directory.h"
#include "model/ids.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::placement {

// The rest of a disk is headroom for the log, compaction and growth.
inline constexpr double kDiskFull = 0.85;

// The balanced measures: replicas, leaders, load.
using Amounts = std::array<double, 3>;

// A leader serves the reads and replicates each write; a follower only stores the write.
[[nodiscard]] inline double load_of(const ShardInfo& shard, bool leads) {
  const double load = leads ? shard.reads + 2 * shard.writes : shard.writes;
  return load > 0 && load < 1e15 ? load : 0;  // one NaN must not poison the sums
}
// What one replica adds to its node.
[[nodiscard]] inline Amounts replica_amounts(const ShardInfo& shard, bool leads) {
  return {1, leads ? 1.0 : 0.0, load_of(shard, leads)};
}
// What moves with the shard's leadership.
[[nodiscard]] inline Amounts leader_amounts(const ShardInfo& shard) {
  return {0, 1, load_of(shard, true) - load_of(shard, false)};
}

struct NodeLoad {
  const NodeInfo* node = nullptr;
  double capacity = 1;
  Amounts level = {};                  // 1: exactly its fair share
  Amounts pressure = {};               // the marginal increase in imbalance
  std::size_t incoming_transfers = 0;  // replicas being copied to it
  std::size_t outgoing_transfers = 0;  // replicas being copied from its leaders
  std::size_t transfers = 0;           // leadership transfers in this plan
  std::uint64_t incoming_bytes = 0;
  std::vector<std::uint32_t> domains;  // by label: equal numbers mean equal values
  bool is_witness = false;
  // `level` anticipates a change of leader that balancing did not choose, and that may never come.
  bool has_unsure_leaders = false;

  // All its replicas must move to other nodes.
  [[nodiscard]] bool is_vacated() const { return node->draining || is_witness; }
  // Its replicas count, now or when the node returns.
  [[nodiscard]] bool stays() const { return !node->declared_dead && !is_vacated(); }
  [[nodiscard]] bool accepts_replicas() const { return stays() && node->alive; }
  // Whether `more` bytes, plus the copies in progress, would make the disk too full.
  [[nodiscard]] bool is_full(std::uint64_t more) const;
};

using NodeLoads = std::vector<NodeLoad*>;

// The penalty of a replica set. 0: no label is shared, and a preferred node can lead.
using Misplacement = std::int32_t;

// A keyspace's placement requirements.
struct Policy {
  const model::KeyspaceRecord* keyspace = nullptr;
  std::size_t voters = 1;                // 1, 3 or 5; with primary-backup also 2 or 4
  std::vector<std::size_t> labels = {};  // indexes into NodeLoad::domains; host first
  // The preferred leader nodes, sorted; empty: any node.
  std::vector<const NodeLoad*> leading = {};
  std::optional<Misplacement> lowest = {};  // Cluster::lowest_misplacement()
  // With replica counts per zone: the zone's index into NodeLoad::domains, and the counts by
  // domain.
  std::optional<std::size_t> zone_label = {};
  std::map<std::uint32_t, std::size_t> zone_counts = {};
  std::vector<const NodeLoad*> excluded = {};  // sorted: the nodes of is_excluded_zone()
  std::size_t members = 0;                     // nodes that are neither excluded nor witnesses
  std::size_t staying = 0;                     // those of them that are neither dead nor draining

  [[nodiscard]] bool prefers(const NodeLoad& place) const;
  [[nodiscard]] bool excludes(const NodeLoad& place) const {
    return std::ranges::binary_search(excluded, &place);
  }
};

// The largest valid number of voters that is at most `count`: 1, 3 or 5 under consensus, up to 5
// with primary-backup or beside zones of log-only replicas; 0 for 0.
[[nodiscard]] std::size_t voters_of(std::size_t count, const model::KeyspaceRecord& keyspace);

// The voters of a shard, except those in the zones for log-only replicas. If such a zone has too
// few nodes, full replicas take their votes, so that the shard still tolerates a node's failure.
[[nodiscard]] std::size_t placed_voters_of(const model::KeyspaceRecord& keyspace,
                                           std::span<const NodeInfo> nodes);
[[nodiscard]] Misplacement misplacement(const Policy& policy, std::span<NodeLoad* const> replicas);
// The misplacement that one more replica adds; negative if it provides a preferred leader.
[[nodiscard]] Misplacement joining(const Policy& policy, std::span<NodeLoad* const> replicas,
                                   const NodeLoad& more);

class Cluster {
 public:
  // `extra`: a keyspace that is not in `cluster_info` yet.
  explicit Cluster(const ClusterInfo& cluster_info, const model::KeyspaceRecord* extra = nullptr);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  [[nodiscard]] std::span<NodeLoad> places() { return std::span(places_).subspan(removed_.size()); }
  // A node that is not in the ClusterInfo was removed, and counts as declared dead.
  [[nodiscard]] NodeLoad& at(model::NodeId node);
  // Null for a keyspace that is unknown.
  [[nodiscard]] Policy* policy_of(model::KeyspaceId keyspace);
  // The best spread of `count` remaining nodes, ignoring disk use.
  [[nodiscard]] NodeLoads best_spread(const Policy& policy, std::size_t count);
  // The lowest misplacement that a shard of the keyspace can have on the remaining nodes.
  [[nodiscard]] Misplacement lowest_misplacement(Policy& policy);
  [[nodiscard]] const std::string& label(std::size_t index) const { return labels_[index]; }
  // The number of nodes that are neither dead nor draining.
  [[nodiscard]] std::size_t staying() const { return staying_; }
  // The number of replicas being copied in the whole cluster.
  [[nodiscard]] std::size_t replica_copies() const { return replica_copies_; }

  void add(NodeLoad& place, const Amounts& amounts) const { change(place, amounts, 1); }
  void take(NodeLoad& place, const Amounts& amounts) const { change(place, amounts, -1); }
  // Starts a replica copy. The target node counts the replica as present.
  void begin_replica_copy(const ShardInfo& shard, NodeLoad& to);

  // The imbalance that `amounts` cause on their current node, and would cause on a new one, per
  // fraction of a node's fair share. Near balance it is about the node's level minus 1. It grows
  // faster further away, so the worst imbalance is fixed first. `margin`: the assumed relative
  // error of the load, counted against the move.
  [[nodiscard]] double relief(const NodeLoad& from, const Amounts& amounts,
                              double margin = 0) const;
  [[nodiscard]] double burden(const NodeLoad& to, const Amounts& amounts, double margin = 0) const;
  // The reduction in imbalance from a move, minus `threshold` per fraction of a fair share moved. A
  // positive gain is worthwhile. Every such move lowers one sum over all nodes and measures, so two
  // moves can never undo each other.
  [[nodiscard]] double gain(const NodeLoad& from, const NodeLoad& to, const Amounts& amounts,
                            double threshold) const;
  // A cheap upper bound of gain().
  [[nodiscard]] double gain_upper_bound(const NodeLoad& from, const NodeLoad& to,
                                        const Amounts& amounts, double threshold) const;

 private:
  void find_removed();
  void add_nodes();
  void add_labels(const model::KeyspaceRecord& keyspace);
  void add_domains(const std::string& label);
  void add_policy(const model::KeyspaceRecord& keyspace);
  void add_zones(Policy& policy);
  void add_up();
  void change(NodeLoad& place, const Amounts& amounts, double sign) const;
  [[nodiscard]] double size_of(const Amounts& amounts) const;

  const ClusterInfo& cluster_info_;
  // Nodes that shards refer to but the ClusterInfo lacks; the first represents "no node". Each
  // needs its own entry, because the step that drops its replica has to name it.
  std::vector<NodeInfo> removed_;
  std::vector<NodeLoad> places_;      // for removed_, then for the ClusterInfo's nodes
  std::vector<std::uint32_t> index_;  // into places_, by node identifier
  std::vector<std::string> labels_;   // "host" first
  std::vector<Policy> policies_;      // sorted by keyspace
  Policy* latest_ = nullptr;          // a cache: a keyspace's shards are adjacent
  Amounts due_ = {1, 1, 1};           // the fair share of a node of capacity 1
  std::size_t staying_ = 0;
  std::size_t replica_copies_ = 0;
};

}  // namespace ostraka::placement
