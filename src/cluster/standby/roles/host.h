// What the standby agent needs from its node. Ownership: all of it outlives the agent.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/link/link.h"
#include "cluster/log.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "routing/router/cluster_router.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::standby {

struct Host {
  port::Executor& executor;
  router::ClusterRouter& router;
  cluster::DirectoryAccess& directory;
  cluster::Log& log;
  port::FileSystem& files;
  unsigned file_lane;  // for Executor::run_blocking()
  model::NodeId self;
  std::function<std::vector<model::Member>()> members;
  std::function<bool()> leads_meta_shard;
  std::function<model::ClusterVersion()> cluster_version;
  std::function<void()> refresh_routes;  // gives the router the latest local directory
  std::function<std::unique_ptr<link::Link>()> make_link;
  // cluster::Controller::choose_initial_members()
  std::function<base::Result<std::vector<std::vector<model::ReplicaNode>>>(
      const model::Directory&, const model::KeyspaceRecord&, std::size_t shards)>
      choose_initial_members;

  [[nodiscard]] bool is_member(model::NodeId node) const {
    return std::ranges::count(members(), node, &model::Member::id) > 0;
  }
};

}  // namespace ostraka::standby
