// Connects standby and multi-leader replication to the other components of a node.
#pragma once

#include "cluster/admin/http_routes.h"
#include "cluster/standby/service.h"
#include "node/lifecycle/node_context.h"

#include <memory>

namespace ostraka::node {

// False for a joined node until its replica of the meta shard has applied its admission.
[[nodiscard]] bool has_applied_admission(const NodeContext& node);

// Requires the store, the shard agent and the control plane.
[[nodiscard]] std::unique_ptr<standby::Service> make_standby_service(NodeContext& node,
                                                                     admin::StatusSource& status);
[[nodiscard]] std::unique_ptr<multi_leader::Service> make_site_service(NodeContext& node);

}  // namespace ostraka::node
