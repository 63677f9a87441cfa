// What a node says of itself: one object of /status, the whole of /status from all nodes' objects,
// and the page of /metrics.
#pragma once

#include "admin/status/replica_counters.h"
#include "base/metrics_text.h"
#include "cluster/consistency/check_types.h"
#include "cluster/log.h"
#include "cluster/process_info.h"
#include "gateway/memory/client_memory.h"
#include "gateway/resp/statistics.h"
#include "model/cluster_version.h"
#include "model/membership.h"
#include "port/log_store.h"
#include "replica/replica.h"
#include "router/node_router.h"
#include "store/store.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::admin {

// A sample of everything; pointers are null while the part does not exist.
struct NodeFacts {
  std::string name;
  model::NodeId id;
  std::string version;
  model::ClusterVersion cluster_version = model::kClusterVersionFirst;  // as applied here
  model::ClusterVersion version_known = model::kClusterVersionFirst;    // by this program
  std::string engine;                                                   // of replication
  std::string leader_name;
  std::string waiting_for;  // while there is no leader: for whom
  std::string redis_address;
  std::string http_address;
  std::string redis_tls_address;  // empty: nowhere
  std::string http_tls_address;
  double uptime_seconds = 0;
  std::optional<replica::Status> replica;  // of the home shard
  std::optional<ReplicaCounters> counts;   // of all copies that are or were here
  std::optional<store::StoreStatus> store;
  cluster::ConsistencyFacts consistency;
  std::optional<port::LogStoreStats> log;
  std::optional<router::RouterStatus> router;
  const gateway::resp::Statistics* redis = nullptr;
  gateway::ClientMemory::Status client_memory;
  // Of keyspaces that are cut; without the home shard.
  struct Shards {
    std::uint64_t replicas = 0;
    std::uint64_t led = 0;
    std::uint64_t quiesced = 0;
    // Of the whole cluster, as this node hears of it.
    std::uint64_t without_leader = 0;
    std::uint64_t under_replicated = 0;
    std::uint64_t shards_lacking_backups = 0;
    std::uint64_t lost_writes = 0;  // answered here, since the start
  } shards;
  std::map<model::ShardId, std::string> kept;  // as ReplicaManager::kept()
  std::vector<peer::PeerConnectionStatus> peers;
  std::uint64_t free_disk_bytes = 0;
  cluster::ProcessUsage process;
};

[[nodiscard]] std::string role_text(const replica::Status& status);
// {"name":…,"id":…,"role":…,"term":…,"commit":…,"applied":…,"lag":…,"lease":…,"disk":…,…}
[[nodiscard]] std::string local_status_json(const NodeFacts& facts);

struct NodeAnswer {
  model::Member member;
  bool learner = false;
  std::optional<std::string> json;  // none: it did not answer
};
// {"leader":…,"engine":…,"nodes":[…],"cluster_version":…}: lag is counted from the highest commit
// index that any node told; the version is the highest told, 1 of nodes that know of none.
// "warnings", if there are any, lists too few voters and replicas that nodes keep.
// `waiting_for`: as the node that is asked sees it; empty while there is a leader.
[[nodiscard]] std::string cluster_status_json(const std::string& leader,
                                              const std::vector<NodeAnswer>& answers,
                                              const std::string& waiting_for = {});
void add_metrics(const NodeFacts& facts, base::MetricsText& out);

}  // namespace ostraka::admin
