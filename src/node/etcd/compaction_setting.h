// When the store of each etcd keyspace compacts its history, for a ShardReconciler.
//
// Every node reconciles it, because a node may lead a keyspace that it does not serve. It must
// follow the directory before each tick. Threads: one reactor.
#pragma once

#include "cluster/agent/shard_reconciler.h"
#include "routing/router/cluster_router.h"

#include <memory>

namespace ostraka::node {

[[nodiscard]] std::unique_ptr<cluster::ShardSetting> etcd_compaction_setting(
    const router::ClusterRouter& router);

}  // namespace ostraka::node
