// The ring layout of a keyspace: its nodes now, and after the change in progress.
//
// A ring depends on its history (protocol/ring/ring.h), so the history is stored. The directory in
// the meta shard is authoritative, and every change has a new epoch.
//
// A ring change has two steps:
// 1. Changing: every round needs a quorum of the old owners and a quorum of the new owners, while
//    the new owners fetch their partitions by anti-entropy.
// 2. Settled: when all new owners have reported that they are filled (owners.h). Former owners then
//    hand off their records like hints.
//
// Invariant: a node serves only requests of its own epoch, and an old owner answers anti-entropy
// only when everything that it accepted in earlier epochs is durable. So a new owner receives all
// of those writes.
//
// Failures: if an old owner is down, the change waits until it returns, is declared dead or is
// removed. Owners that are declared dead are skipped only while they cannot form a quorum, because
// they may still serve the old epoch behind a network partition.
//
// A change of the quorums takes the same two steps, with or without new owners. Rounds need the old
// and the new quorum, until every owner has fetched the records of all others.
//
// Design: docs/design/0022. Format: docs/formats/leaderless.md. Threads: value types and pure
// functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/ids.h"
#include "model/replication.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace ostraka::leaderless {

inline constexpr std::uint32_t kWeightMax = 16;
// A new ring stores a balanced partition table.
inline constexpr model::ClusterVersion kClusterVersionBalancedRings{6};

using PartitionTable = std::vector<model::NodeId>;  // see partition_table.h

// A node joins, changes or, with weight 0, leaves.
struct RingStep {
  model::NodeId node;
  std::uint32_t weight = 1;
  std::map<std::string, std::string> labels = {};  // only those that affect placement
  friend bool operator==(const RingStep&, const RingStep&) = default;
};

struct RingShape {
  std::size_t steps = 0;  // length of the history prefix that applies
  std::uint8_t replicas = 0;
  std::vector<std::string> spread = {};
  PartitionTable owners = {};  // empty unless the layout is balanced
  friend bool operator==(const RingShape&, const RingShape&) = default;
};

struct Quorums {
  std::uint8_t read = 0;
  std::uint8_t write = 0;
  friend bool operator==(const Quorums&, const Quorums&) = default;
};

// The default quorum of a read or a write, among the current owners and among the next owners.
struct UsualQuorum {
  std::size_t now = 0;
  std::size_t next = 0;
};

struct Layout {
  std::uint64_t epoch = 0;
  std::vector<RingStep> steps;
  RingShape now;
  RingShape next;
  // Zero until the quorums are first altered; those of the keyspace's record are then in force.
  Quorums quorums_now;
  Quorums quorums_next;
  // Nodes that the change does not wait for; sorted.
  std::vector<model::NodeId> declared_dead;  // members that may still serve the previous epoch
  std::vector<model::NodeId> removed;
  // Whether the shapes store their owners. Otherwise the owners follow from the ring alone. Set
  // when the keyspace is created.
  bool is_balanced = false;
  friend bool operator==(const Layout&, const Layout&) = default;

  [[nodiscard]] bool is_changing() const { return now != next || quorums_now != quorums_next; }
  // The nodes with a non-zero weight.
  [[nodiscard]] std::map<model::NodeId, RingStep> nodes(const RingShape& shape) const;
  // The number of owners of each partition.
  [[nodiscard]] std::size_t width(const RingShape& shape) const;
};

// A member of the cluster.
struct Candidate {
  RingStep step;  // with all its labels
  bool is_live = true;
  bool is_draining = false;
  bool is_declared_dead = false;
};

// Plans the change towards the layout that the members and the keyspace require, or returns
// `layout` if none is needed. A node joins when it is live. It leaves only if enough nodes remain
// for the replication factor, or if it is no longer a member.
[[nodiscard]] Layout plan_layout(const Layout& layout, std::span<const Candidate> members,
                                 const model::KeyspaceRecord& keyspace);
// The layout once the new owners have all their data.
[[nodiscard]] Layout settled(Layout layout);
// Keeps `in_force` in force, unless the layout has its own quorums already, so that the keyspace's
// record can get other quorums. Needs model::kClusterVersionKeyspaceChanges.
[[nodiscard]] Layout with_own_quorums(Layout layout, const model::Replication& in_force);

[[nodiscard]] std::string encode(const Layout& layout);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Layout> decode_layout(base::ByteView bytes);

// Everything that a node needs to know about a keyspace.
struct Definition {
  model::KeyspaceId id;
  std::uint8_t read_quorum = 0;  // these two are in force
  std::uint8_t write_quorum = 0;
  model::ConflictRule conflicts = model::ConflictRule::siblings;
  Layout layout;
  friend bool operator==(const Definition&, const Definition&) = default;

  [[nodiscard]] UsualQuorum reads() const {
    return {read_quorum, layout.quorums_next.read != 0 ? layout.quorums_next.read : read_quorum};
  }
  [[nodiscard]] UsualQuorum writes() const {
    return {write_quorum,
            layout.quorums_next.write != 0 ? layout.quorums_next.write : write_quorum};
  }
};

[[nodiscard]] std::string encode(const Definition& definition);
// Errors of both functions: malformed, format_unknown.
[[nodiscard]] base::Result<Definition> decode_definition(base::ByteView bytes);
[[nodiscard]] base::Result<Definition> parse_definition(const model::KeyspaceRecord& keyspace);

}  // namespace ostraka::leaderless
