// Whether a replica that the directory no longer assigns to this node may be deleted.
//
// Absence from the directory is not enough: the replica may be the last one. Deleting needs
// positive evidence. Design: docs/design/0029. Threads: pure functions.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "model/directory.h"

#include <functional>
#include <optional>
#include <string>

namespace ostraka::cluster {

struct SurplusReplica {
  model::ShardId shard;
  bool is_open = true;
  std::optional<model::ShardBounds> bounds = {};  // none: empty or not open
  bool is_absorbed = false;  // its left neighbour on this node has taken over its keys
  bool is_log_only = false;
  bool is_salvaged = false;  // by `ostraka recover`
  bool was_listed = false;   // its keyspace was in a directory that this process read earlier
};

// The recent report of a shard's leader; null when there is none.
using RecentReport = std::function<const ReceivedShardReport*(model::ShardId)>;

// Why node `self` must keep the replica, for the operator; empty when it may delete it.
// `directory`: a linearizable read.
[[nodiscard]] std::string reason_to_keep(const SurplusReplica& replica,
                                         const model::Directory& directory, model::NodeId self,
                                         const RecentReport& report_of);

}  // namespace ostraka::cluster
