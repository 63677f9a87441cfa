// Decides whether a node with an empty disk may replace the member that has its name.
//
// The old disk may only be detached or unreachable, and a removed member never serves again. An
// operator's removal accepts that loss. A replacement is automatic, so it is refused whenever the
// old disk could still save data, however long the member has been silent. Design:
// docs/design/0049.
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "cluster/placement/cluster_info.h"
#include "model/directory.h"
#include "model/membership.h"

#include <set>
#include <string>

namespace ostraka::cluster {

// Why the member must not be replaced now; empty if it may be. `silent`: members that did not
// answer the probe. `absence`: how long the cluster has had no connection with this member.
[[nodiscard]] std::string replacement_rejection_reason(const model::Member& member,
                                                       const model::Directory& directory,
                                                       const placement::ClusterInfo& cluster_info,
                                                       const std::set<model::NodeId>& silent,
                                                       base::Duration absence);

}  // namespace ostraka::cluster
