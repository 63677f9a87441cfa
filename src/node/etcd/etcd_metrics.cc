#include "node/etcd/etcd_metrics.h"

#include "gateway/grpc/method_stats.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

using gateway::grpc::MethodStats;

struct EtcdSample {
  base::MetricFamily family;
  std::uint64_t value = 0;
};

// The same families in the same order for every endpoint.
std::vector<EtcdSample> samples_of(const EtcdEndpoint& endpoint) {
  const auto [services, transport, watches] = endpoint.stats();
  return {
      {{"ostraka_etcd_serving", "1 if the address serves its keyspace, otherwise 0."},
       endpoint.is_serving() ? 1U : 0U},
      {{"ostraka_etcd_connections", "Open connections of etcd clients."}, transport.connections},
      {{"ostraka_etcd_open_calls", "Calls and streams in progress."}, transport.open_calls},
      {{"ostraka_etcd_calls_total", "Calls and streams started, over gRPC or JSON."},
       transport.calls},
      {{"ostraka_etcd_failed_calls_total", "Calls and streams that ended with an error."},
       transport.failed_calls},
      {{"ostraka_etcd_refused_total",
        "Requests and connections refused as malformed, by a limit, or for lack of a leader."},
       transport.refused + services.refused},
      {{"ostraka_etcd_received_bytes_total", "Bytes received from etcd clients."},
       transport.received_bytes},
      {{"ostraka_etcd_sent_bytes_total", "Bytes sent to etcd clients."}, transport.sent_bytes},
      {{"ostraka_etcd_reads_total", "Read commands sent to the keyspace's shard."}, services.reads},
      {{"ostraka_etcd_writes_total", "Write commands sent to the keyspace's shard."},
       services.writes},
      {{"ostraka_etcd_unknown_outcomes_total", "Writes that may or may not have been applied."},
       services.unknown_outcomes},
      {{"ostraka_etcd_watchers", "Open watches."}, watches.watchers},
      {{"ostraka_etcd_slow_watchers", "Watches that are catching up from stored history."},
       watches.slow_watchers},
      {{"ostraka_etcd_watch_events_total", "Events sent to watches."}, watches.events_sent}};
}

double seconds_of(base::Duration time) { return static_cast<double>(time.as_nanoseconds()) / 1e9; }

std::string_view type_of(const MethodStats& method) {
  if (method.streams_requests) {
    return method.streams_responses ? "bidi_stream" : "client_stream";
  }
  return method.streams_responses ? "server_stream" : "unary";
}

// The path is "/SERVICE/METHOD".
std::vector<base::MetricLabel> labels_of(const MethodStats& method) {
  const std::string_view path = method.path;
  const std::size_t slash = path.rfind('/');
  return {{.name = "grpc_method", .value = path.substr(slash + 1)},
          {.name = "grpc_service", .value = path.substr(1, slash - 1)},
          {.name = "grpc_type", .value = type_of(method)}};
}

// rate() misses the first event of a series that did not exist at 0, so every code of a method
// appears with the method's first call.
void add_call_ends(const std::vector<MethodStats>& methods, base::MetricsText& out) {
  for (const MethodStats& method : methods) {
    std::vector<base::MetricLabel> labels = labels_of(method);
    labels.insert(labels.begin(), {.name = "grpc_code", .value = {}});
    for (std::size_t code = 0; code < (method.started == 0 ? 1 : method.ended.size()); ++code) {
      labels.front().value = gateway::grpc::kCodeNames[code];
      out.counter({"grpc_server_handled_total", "Calls and streams that have ended."},
                  method.ended[code], labels);
    }
  }
}

void add_call_durations(const std::vector<MethodStats>& methods, base::MetricsText& out) {
  for (const MethodStats& method : methods) {
    if (method.started == 0) {
      continue;
    }
    std::array<base::MetricBucket, MethodStats::kUpperMilliseconds.size()> buckets;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < buckets.size(); ++i) {
      count += method.durations[i];
      buckets[i] = {.upper = static_cast<double>(MethodStats::kUpperMilliseconds[i]) / 1000,
                    .count = count};
    }
    out.histogram({"grpc_server_handling_seconds", "Time from the start of a call to its end."},
                  buckets, method.seconds, count + method.durations.back(), labels_of(method));
  }
}

void add_calls(const std::vector<MethodStats>& methods, base::MetricsText& out) {
  const auto each = [&](const base::MetricFamily& family, std::uint64_t MethodStats::* field) {
    for (const MethodStats& method : methods) {
      out.counter(family, method.*field, labels_of(method));
    }
  };
  const auto sum = [&](const base::MetricFamily& family, std::uint64_t MethodStats::* field) {
    std::uint64_t total = 0;
    for (const MethodStats& method : methods) {
      total += method.*field;
    }
    out.counter(family, total);
  };
  each({"grpc_server_started_total", "Calls and streams started."}, &MethodStats::started);
  each({"grpc_server_msg_received_total", "Request messages."}, &MethodStats::received_messages);
  each({"grpc_server_msg_sent_total", "Response messages."}, &MethodStats::sent_messages);
  sum({"etcd_network_client_grpc_received_bytes_total", "Size of the request messages."},
      &MethodStats::received_bytes);
  sum({"etcd_network_client_grpc_sent_bytes_total", "Size of the response messages."},
      &MethodStats::sent_bytes);
  add_call_ends(methods, out);
  add_call_durations(methods, out);
}

void add_log_syncs(const wal::SyncDurations& syncs, base::MetricsText& out) {
  std::array<base::MetricBucket, wal::SyncDurations::kBuckets - 1> buckets;
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    count += syncs.counts[i];
    buckets[i] = {.upper = static_cast<double>(std::uint64_t{1} << i) / 1000, .count = count};
  }
  out.histogram({"etcd_disk_wal_fsync_duration_seconds", "Time of a durable write of the log."},
                buckets, seconds_of(syncs.sum), count + syncs.counts.back());
}

void add_watches(const gateway::etcd_api::WatchStats& watches, base::MetricsText& out) {
  out.gauge({"etcd_debugging_mvcc_watch_stream_total", "Open watch streams."},
            static_cast<double>(watches.streams));
  out.gauge({"etcd_debugging_mvcc_watcher_total", "Open watches."},
            static_cast<double>(watches.watchers));
  out.gauge({"etcd_debugging_mvcc_slow_watcher_total", "Watches that are catching up."},
            static_cast<double>(watches.slow_watchers));
  out.counter({"etcd_debugging_mvcc_events_total", "Events sent to watches."}, watches.events_sent);
}

}  // namespace

void add_etcd_metrics(const std::list<EtcdEndpoint>& endpoints, base::MetricsText& out) {
  std::vector<std::vector<EtcdSample>> samples;
  samples.reserve(endpoints.size());
  for (const EtcdEndpoint& endpoint : endpoints) {
    samples.push_back(samples_of(endpoint));
  }
  // The format requires the samples of a family to be adjacent.
  for (std::size_t family = 0; !samples.empty() && family < samples.front().size(); ++family) {
    std::size_t i = 0;
    for (const EtcdEndpoint& endpoint : endpoints) {
      const EtcdSample& sample = samples[i++][family];
      const std::array labels{base::MetricLabel{.name = "keyspace", .value = endpoint.name()}};
      if (sample.family.name.ends_with("_total")) {
        out.counter(sample.family, sample.value, labels);
      } else {
        out.gauge(sample.family, static_cast<double>(sample.value), labels);
      }
    }
  }
}

MemberMetrics::MemberMetrics(NodeContext& node, KeyspaceHost& host)
    : node_(node),
      host_(host),
      start_seconds_(static_cast<double>(node.environment.executor.wall_now().as_milliseconds() -
                                         (node.now() - node.started_at).as_milliseconds()) /
                     1000) {}

const cluster::ReceivedShardReport* MemberMetrics::report() const {
  const model::ShardRecord* const shard = node_.parts.router()->map().find(host_.keyspace(), {});
  const auto& heard = node_.parts.agent->reports().heard();
  const auto last = shard == nullptr ? heard.end() : heard.find(shard->id);
  return last == heard.end() ? nullptr : &last->second;
}

// Reports reach the nodes without a replica too, and their term shows a leader's re-election.
void MemberMetrics::tick() {
  if (const cluster::ReceivedShardReport* const last = report()) {
    const std::tuple leadership(last->report.shard, last->report.term, last->leader);
    leader_changes_ += std::exchange(leadership_, leadership) == leadership ? 0U : 1U;
  }
  note_pings();
}

// The transport keeps only the latest round trip, so a different value means a new ping.
void MemberMetrics::note_pings() {
  constexpr double kFirstBoundSeconds = 0.0001;
  std::map<model::NodeId, Peer> before = std::exchange(peers_, {});
  for (const peer::PeerConnectionStatus& status : node_.parts.transport->status()) {
    Peer& peer = peers_[status.id] = before[status.id];
    if (status.round_trip == base::Duration() ||
        std::exchange(peer.last_round_trip, status.round_trip) == status.round_trip) {
      continue;
    }
    const double seconds = seconds_of(status.round_trip);
    ++peer.pings;
    peer.round_trip_seconds += seconds;
    double upper = kFirstBoundSeconds;
    for (base::MetricBucket& bucket : peer.round_trips) {
      bucket = {.upper = upper, .count = bucket.count + (seconds <= upper ? 1 : 0)};
      upper *= 2;
    }
  }
}

void MemberMetrics::append(const gateway::etcd_api::ServerStats& stats, base::MetricsText& out) {
  tick();
  const ProcessUsage usage = node_.environment.process.sample_load();
  out.gauge({"process_resident_memory_bytes", "Resident memory."},
            static_cast<double>(usage.resident_bytes));
  out.counter({"process_cpu_seconds_total", "User and system CPU time."},
              usage.cpu_user_seconds + usage.cpu_system_seconds);
  out.gauge({"process_start_time_seconds", "Unix time at which the node started."}, start_seconds_);
  const std::string id = fmt::format("{:x}", host_.member_id());
  out.gauge({"etcd_server_id", "Always 1. The label is the member ID."}, 1,
            std::array{base::MetricLabel{.name = "server_id", .value = id}});
  out.counter({"etcd_server_proposals_failed_total", "Writes through this node that timed out."},
              stats.services.unknown_outcomes);
  out.gauge({"etcd_server_proposals_pending", "Writes through this node without an outcome yet."},
            static_cast<double>(stats.services.pending_writes));
  add_log_syncs(node_.parts.log->sync_durations(), out);
  append_shard(out);
  append_peers(out);
  add_watches(stats.watches, out);
  add_calls(stats.transport.methods, out);
}

// What this node does not know is left out, because 0 would be a false value.
void MemberMetrics::append_shard(base::MetricsText& out) {
  const gateway::etcd_api::ShardView shard = host_.shard();
  out.gauge({"etcd_server_has_leader", "1 if this node can reach the keyspace's leader."},
            shard.leader == 0 ? 0 : 1);
  out.gauge({"etcd_server_is_leader", "1 if this node leads the keyspace."},
            shard.leader == host_.member_id() ? 1 : 0);
  out.counter({"etcd_server_leader_changes_seen_total", "New leaders that this node has seen."},
              leader_changes_);
  if (shard.commit_index != 0) {
    out.gauge({"etcd_server_proposals_committed_total", "The commit index of the local replica."},
              static_cast<double>(shard.commit_index));
    out.gauge({"etcd_server_proposals_applied_total", "The applied index of the local replica."},
              static_cast<double>(shard.applied_index));
  }
  if (report() != nullptr) {
    out.gauge({"etcd_mvcc_db_total_size_in_bytes", "Estimated size of the leader's replica."},
              static_cast<double>(shard.size_bytes));
  }
  const model::KeyspaceRecord* const keyspace =
      node_.parts.router()->map().keyspace(host_.keyspace());
  if (keyspace != nullptr && keyspace->limits.size != 0) {
    out.gauge({"etcd_server_quota_backend_bytes", "The keyspace's --max-size."},
              static_cast<double>(keyspace->limits.size));
  }
}

void MemberMetrics::append_peers(base::MetricsText& out) {
  std::map<std::string, std::uint64_t> member_ids;
  for (const gateway::etcd_api::MemberView& member : host_.members()) {
    member_ids[member.name] = member.id;
  }
  for (const auto& [node, peer] : peers_) {
    const auto member = member_ids.find(node_.name_of(node));
    if (member == member_ids.end() || peer.pings == 0) {
      continue;
    }
    const std::string id = fmt::format("{:x}", member->second);
    out.histogram({"etcd_network_peer_round_trip_time_seconds", "Round-trip time of pings."},
                  peer.round_trips, peer.round_trip_seconds, peer.pings,
                  std::array{base::MetricLabel{.name = "To", .value = id}});
  }
}

}  // namespace ostraka::node
