// The replication role that ROLE, INFO and HELLO report.
//
// Every node of a primary cluster takes writes, so each reports `master`, unless the SentinelView
// asks for its own roles. The nodes of a standby cluster report a read-only `slave`.
#pragma once

#include "gateway/resp/command/local.h"
#include "gateway/resp/sentinel/sentinel_view.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct ReportedRole {
  bool is_master = true;
  // With Sentinel's roles: the reachable nodes that follow this node.
  std::optional<std::vector<SentinelNode>> replicas = {};
  // The rest describes a replica.
  bool is_standby = false;  // its cluster refuses writes
  bool is_link_up = false;
  std::string master_host = {};  // empty if unknown
  std::uint16_t master_port = 0;
};

[[nodiscard]] ReportedRole reported_role(const LocalContext& context);

}  // namespace ostraka::gateway::resp
