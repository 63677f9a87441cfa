#include "gateway/resp/sentinel/reported_role.h"

#include "gateway/resp/sentinel/sentinel_commands.h"

#include <utility>

namespace ostraka::gateway::resp {

ReportedRole reported_role(const LocalContext& context) {
  if (StandbyFacts standby = context.server.info.standby(); !standby.is_primary) {
    return {.is_master = false,
            .is_standby = true,
            .is_link_up = standby.has_copy,
            .master_host = std::move(standby.primary_host),
            .master_port = standby.primary_port};
  }
  const SentinelView* const sentinel = context.server.options.sentinel;
  if (sentinel == nullptr || !sentinel->reports_roles()) {
    return {};
  }
  SentinelTopology topology = topology_for_client(context);
  // A client that looks for the master must not stay at a node that is cut off.
  if (!topology.master.has_value()) {
    return {.is_master = false, .replicas = std::vector<SentinelNode>()};
  }
  if (const SentinelNode& master = topology.nodes[*topology.master]; !master.is_self) {
    return {.is_master = false,
            .replicas = std::vector<SentinelNode>(),
            .is_link_up = true,
            .master_host = master.host,
            .master_port = master.port};
  }
  std::erase_if(topology.nodes,
                [](const SentinelNode& node) { return node.is_self || !node.is_ready; });
  return {.replicas = std::move(topology.nodes)};
}

}  // namespace ostraka::gateway::resp
