// Decides whether a member can be removed without endangering a shard. A removed node never serves
// again, so the cluster loses its replicas.
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "cluster/placement/cluster_info.h"
#include "model/directory.h"
#include "model/membership.h"

#include <set>
#include <string>

namespace ostraka::cluster {

// A member that has been silent for less may only be restarting or partitioned, with its data
// intact.
inline constexpr base::Duration kLostNodeSilence = base::Duration::seconds(30);

// Why a shard needs the member; empty if none does. `silent`: members that did not answer the
// probe.
[[nodiscard]] std::string shard_dependency(const model::Member& member,
                                           const model::Directory& directory,
                                           const placement::ClusterInfo& cluster_info,
                                           const std::set<model::NodeId>& silent);

// Why the member must not be removed now, and the remedy; empty if it may be. `silent`: members
// that did not answer the probe. `silence`: how long this member has been disconnected.
[[nodiscard]] std::string removal_rejection_reason(const model::Member& member,
                                                   const model::Directory& directory,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const std::set<model::NodeId>& silent,
                                                   base::Duration silence);

}  // namespace ostraka::cluster
