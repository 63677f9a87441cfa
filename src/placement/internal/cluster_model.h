// A picture with its sums: what each node has compared with what is due to it, which nodes share
// the value of a label, what each keyspace wants.
//
// The sums follow each step that is planned, so that the next one costs a look at the nodes and not
// at all shards, and steps that are under way count as done.
//
// Threads: none. Ownership: points into the picture, which outlives it.
#pragma once

#include "model/directory.h"
#include "model/ids.h"
#include "placement/cluster_info.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::placement {

// The rest of a disk is for the log, for compaction and for the next day.
inline constexpr double kDiskFull = 0.85;

// What is balanced: copies, leaders, load.
using Amounts = std::array<double, 3>;

// A leader answers the reads and sends each write on; whoever follows writes it.
[[nodiscard]] inline double load_of(const ShardInfo& shard, bool leads) {
  const double load = leads ? shard.reads + 2 * shard.writes : shard.writes;
  return load > 0 && load < 1e15 ? load : 0;  // one report that is no number must not spoil all
}
// What a node has of the shard.
[[nodiscard]] inline Amounts replica_amounts(const ShardInfo& shard, bool leads) {
  return {1, leads ? 1.0 : 0.0, load_of(shard, leads)};
}
// What moves with its leadership.
[[nodiscard]] inline Amounts leader_amounts(const ShardInfo& shard) {
  return {0, 1, load_of(shard, true) - load_of(shard, false)};
}

struct NodeLoad {
  const NodeInfo* node = nullptr;
  double capacity = 1;
  Amounts level = {};                  // 1: exactly what is due to it
  Amounts pressure = {};               // how much a little more of it would unsettle the cluster
  std::size_t incoming_transfers = 0;  // under way
  std::size_t outgoing_transfers = 0;  // under way, sent by the leaders that it has
  std::size_t transfers = 0;           // of this plan
  std::uint64_t incoming_bytes = 0;
  std::vector<std::uint32_t> domains;  // by label: equal numbers, equal values

  // Copies that it has count, now or when it is back.
  [[nodiscard]] bool stays() const { return !node->declared_dead && !node->draining; }
  [[nodiscard]] bool accepts_replicas() const { return stays() && node->alive; }
  // Too full for `more` bytes, with what is under way: it gets no more copies.
  [[nodiscard]] bool is_full(std::uint64_t more) const;
};

using NodeLoads = std::vector<NodeLoad*>;

// How badly copies stand together; 0 = no label is shared, and one can lead where it is preferred.
using Misplacement = std::int32_t;

// What a keyspace wants.
struct Policy {
  const model::KeyspaceRecord* keyspace = nullptr;
  std::size_t voters = 1;                // 1, 3 or 5; where they are appointed also 2 or 4
  std::vector<std::size_t> labels = {};  // by Place::domains; the first is the host
  std::vector<const NodeLoad*> leading =
      {};                                   // sorted: where leaders are preferred; empty: anywhere
  std::optional<Misplacement> lowest = {};  // Cluster::lowest_misplacement()

  [[nodiscard]] bool prefers(const NodeLoad& place) const;
};

// Largest of 1, 3 and 5 that is not above `count`; 0 for 0.
[[nodiscard]] std::size_t voters_of(std::size_t count, const model::KeyspaceRecord& keyspace);

[[nodiscard]] Misplacement misplacement(const Policy& policy, std::span<NodeLoad* const> replicas);
// What one more adds to it; below zero when that one brings a preferred leader.
[[nodiscard]] Misplacement joining(const Policy& policy, std::span<NodeLoad* const> replicas,
                                   const NodeLoad& more);

class Cluster {
 public:
  // `extra`: a keyspace that is not in the picture yet.
  explicit Cluster(const ClusterInfo& cluster_info, const model::KeyspaceRecord* extra = nullptr);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  [[nodiscard]] std::span<NodeLoad> places() { return std::span(places_).subspan(removed_.size()); }
  // A node that is not in the picture was removed, and counts as given up.
  [[nodiscard]] NodeLoad& at(model::NodeId node);
  // Null for a keyspace that is unknown.
  [[nodiscard]] Policy* policy_of(model::KeyspaceId keyspace);
  // Nodes that stay, as well spread as they can be, however full they are.
  [[nodiscard]] NodeLoads best_spread(const Policy& policy, std::size_t count);
  // What a shard of the keyspace can have on the nodes that stay.
  [[nodiscard]] Misplacement lowest_misplacement(Policy& policy);
  [[nodiscard]] const std::string& label(std::size_t index) const { return labels_[index]; }
  // How many nodes stay.
  [[nodiscard]] std::size_t staying() const { return staying_; }
  // Copies under way in the whole cluster.
  [[nodiscard]] std::size_t replica_copies() const { return replica_copies_; }

  void add(NodeLoad& place, const Amounts& amounts) const { change(place, amounts, 1); }
  void take(NodeLoad& place, const Amounts& amounts) const { change(place, amounts, -1); }
  // A copy of the shard begins; its place counts it as there.
  void begin_replica_copy(const ShardInfo& shard, NodeLoad& to);

  // Distance from even that the amounts cause at their place, and that they would cause at a new
  // one, for each part of a node's due that they are. Near even it is about the place's level
  // above 1; further away it grows faster, so that what is worst is mended first.
  // `doubt`: the part by which the load may be other than it seems, in the move's disfavour.
  [[nodiscard]] double relief(const NodeLoad& from, const Amounts& amounts,
                              double margin = 0) const;
  [[nodiscard]] double burden(const NodeLoad& to, const Amounts& amounts, double margin = 0) const;
  // What a move makes the cluster more even by, less `threshold` for each part of a node's due that
  // is moved. Above zero: worth it. One sum over all nodes and measures falls with each such move,
  // whatever it is made for, so that no two of them undo each other.
  [[nodiscard]] double gain(const NodeLoad& from, const NodeLoad& to, const Amounts& amounts,
                            double threshold) const;
  // Never less than worth(), and quickly told.
  [[nodiscard]] double gain_upper_bound(const NodeLoad& from, const NodeLoad& to,
                                        const Amounts& amounts, double threshold) const;

 private:
  void find_removed();
  void add_nodes();
  void add_labels(const model::KeyspaceRecord& keyspace);
  void add_domains(const std::string& label);
  void add_policy(const model::KeyspaceRecord& keyspace);
  void add_up();
  void change(NodeLoad& place, const Amounts& amounts, double sign) const;
  [[nodiscard]] double size_of(const Amounts& amounts) const;

  const ClusterInfo& cluster_info_;
  // Nodes that shards name and the picture does not; the first stands for "no node". Each needs a
  // place of its own, because the step that drops its replica has to name it.
  std::vector<NodeInfo> removed_;
  std::vector<NodeLoad> places_;      // those of removed_, then those of the picture
  std::vector<std::uint32_t> index_;  // into places_, by the number of the node
  std::vector<std::string> labels_;   // "host" first
  std::vector<Policy> policies_;      // sorted by keyspace
  Policy* latest_ = nullptr;          // shards of a keyspace stand together
  Amounts due_ = {1, 1, 1};           // to a node of capacity 1
  std::size_t staying_ = 0;
  std::size_t replica_copies_ = 0;
};

}  // namespace ostraka::placement
