// Which shard holds which keys, seen over all nodes at once: at every time no two shards hold one
// key, none of them is served by two, and at the end nothing is held by nobody.
//
// It believes each shard's own log, as the replicas have applied it, and never the directory: a
// change of bounds counts from the first replica that has it. Threads: one. Memory: a record for
// each copy.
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
    const model::ShardBounds* bounds = nullptr;  // as applied there
    bool serves = false;  // answers reads by itself now: a lease, and all applied that is committed
  };

  // Any copy as it is at this time; nothing when there is none.
  using Others = std::function<std::optional<ReplicaRange>(model::ShardId, model::NodeId)>;

  // A copy in which something has just happened. The first violation, or nothing.
  [[nodiscard]] std::optional<std::string> inspect(const ReplicaRange& copy, const Others& others);
  // What of `keyspace` no shard holds; empty: all is held.
  [[nodiscard]] std::string gap_in(model::KeyspaceId keyspace) const;
  [[nodiscard]] const std::map<model::ShardId, model::ShardBounds>& held() const { return held_; }
  // Shards that there were so far.
  [[nodiscard]] std::size_t count() const { return held_.size() + ended_.size(); }

 private:
  [[nodiscard]] std::optional<std::string> take(model::ShardId shard,
                                                const model::ShardBounds& bounds);

  // Another copy of another shard that serves keys of this one; nothing: there is none.
  [[nodiscard]] std::optional<ReplicaRange> conflicting_replica(const ReplicaRange& copy,
                                                                const Others& others) const;

  std::map<model::ShardId, model::ShardBounds> held_;  // the newest that any replica had
  // What each copy held when something happened there last.
  std::map<std::pair<model::ShardId, model::NodeId>, model::ShardBounds> seen_;
  std::set<model::ShardId> ended_;  // another one has all that they held
};

// "[g, n)", of slots "[0, 8192)".
[[nodiscard]] std::string interval_text(const model::ShardBounds& bounds);

}  // namespace ostraka::sim
