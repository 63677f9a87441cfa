// What multi-leader replication needs from its node. Ownership: all of it outlives the service.
#pragma once

#include "cluster/link/link.h"
#include "model/cluster_version.h"
#include "port/executor.h"
#include "routing/router/cluster_router.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::multi_leader {

// The command that carries the requests of other sites.
inline constexpr const char* kSiteCommand = "OSTRAKA.SITE";

struct Host {
  port::Executor& executor;
  router::ClusterRouter& router;
  std::function<bool()> leads_meta_shard;
  std::function<model::ClusterVersion()> cluster_version;
  std::function<std::unique_ptr<link::Link>()> make_link;  // for kSiteCommand
  std::function<void(const std::string&)> warn;
};

}  // namespace ostraka::multi_leader
