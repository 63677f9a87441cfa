// Renders nodes for operators: their replicas, their load, and whether they can be removed.
//
// Threads: pure functions.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/reports/node_reports.h"
#include "model/directory.h"
#include "model/membership.h"

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <vector>

namespace ostraka::admin {

// The reply to /admin/nodes. The ClusterInfo lists the nodes in the order of `members`.
[[nodiscard]] nlohmann::ordered_json view_of_nodes(const std::vector<model::Member>& members,
                                                   const model::Directory& directory,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const cluster::NodeReports& reports);

}  // namespace ostraka::admin
