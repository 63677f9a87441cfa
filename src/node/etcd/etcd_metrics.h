// The metrics of a node's etcd addresses: Ostraka's own (docs/reference/metrics.md), and those with
// etcd's names (docs/etcd/monitoring.md). Threads: one reactor.
#pragma once

#include "base/metrics_text.h"
#include "base/time.h"
#include "gateway/etcd/server.h"
#include "model/ids.h"
#include "node/etcd/etcd_endpoint.h"
#include "node/etcd/keyspace_host.h"
#include "node/lifecycle/node_context.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <tuple>

namespace ostraka::node {

// Adds nothing if there is no address.
void add_etcd_metrics(const std::list<EtcdEndpoint>& endpoints, base::MetricsText& out);

// The metrics that an etcd member would export in the place of one address. They have no label for
// the keyspace, so only that address shows them. The node and the host outlive this object.
class MemberMetrics {
 public:
  MemberMetrics(NodeContext& node, KeyspaceHost& host);

  // Call twice a second. It notes the elections and pings since the last call.
  void tick();
  void append(const gateway::etcd_api::ServerStats& stats, base::MetricsText& out);

 private:
  // As in etcd, the first bucket ends at 0.1 ms, and each further bound is twice the previous.
  static constexpr std::size_t kRoundTripBuckets = 16;

  struct Peer {
    base::Duration last_round_trip;
    std::array<base::MetricBucket, kRoundTripBuckets> round_trips = {};
    std::uint64_t pings = 0;
    double round_trip_seconds = 0;
  };

  // The leader's latest report on the keyspace's shard; null before the first.
  [[nodiscard]] const cluster::ReceivedShardReport* report() const;
  void note_pings();
  void append_shard(base::MetricsText& out);
  void append_peers(base::MetricsText& out);

  NodeContext& node_;
  KeyspaceHost& host_;
  double start_seconds_;  // Unix time
  std::tuple<model::ShardId, model::Term, model::NodeId> leadership_;
  std::uint64_t leader_changes_ = 0;
  std::map<model::NodeId, Peer> peers_;
};

}  // namespace ostraka::node
