// Whether the shards can do without a member. A removed node never serves again, so its replicas
// are lost to the cluster. Threads: pure functions.
#pragma once

#include "base/time.h"
#include "model/directory.h"
#include "model/membership.h"
#include "placement/cluster_info.h"

#include <set>
#include <string>

namespace ostraka::cluster {

// A member that has been silent for less may only be restarting or cut off, with its data intact.
inline constexpr base::Duration kLostNodeSilence = base::Duration::seconds(30);

// Why the member must not be removed now, and what helps; empty when it may be. `silent`: members
// that did not answer just now. `silence`: for how long this member has not been connected.
[[nodiscard]] std::string removal_rejection_reason(const model::Member& member,
                                                   const model::Directory& directory,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const std::set<model::NodeId>& silent,
                                                   base::Duration silence);

}  // namespace ostraka::cluster
